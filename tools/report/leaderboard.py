#!/usr/bin/env python3
"""The leaderboard as one HTML page that needs nothing else.

    leaderboard.py -o leaderboard.html [TASK.json ...]

Each file is what `warpsmith leaderboard TASK --json` prints. Exit status: as `warpsmith report`.
"""
import argparse
import datetime
import json
import sys

from report import STYLE, e, numbers, save

RULES = """<p>A kernel is listed after a confirmation, which compiles, checks and measures it from scratch on
input data from a secret seed. Its speed-up over eager PyTorch is the geometric mean over the timed cases. Kernels whose
95&nbsp;% intervals overlap share a rank, and a record falls only to a kernel whose whole interval lies above it.</p>"""
WIDE = "<div class=wide role=region tabindex=0 aria-label=\"{}\">{}</div>"


def day(kernel):
    when = datetime.datetime.fromtimestamp(kernel["confirmed_at_ms"] / 1000, datetime.timezone.utc)
    return f"<time datetime=\"{when:%Y-%m-%dT%H:%MZ}\">{when:%Y-%m-%d}</time>"


def author(kernel):
    policy = kernel["policy"]
    words = [" ".join(filter(None, [policy["kind"], policy["settings"].get("model")]))]
    if kernel["run"]:
        words.append(f"run {kernel['run']} ({kernel['run_name']})")
    return e(", ".join(filter(None, [*words, f"tenant {kernel['tenant']}"])))


def speedup(of):
    return f"<td class=n>{of['speedup']:.3f}x</td><td class=n>{of['speedup_low']:.3f}&ndash;{of['speedup_high']:.3f}</td>"


def table(caption, heads, rows):
    """`heads`: a name for each column; those that begin with ">" hold numbers."""
    head = "".join(f"<th scope=col{' class=n' if h[0] == '>' else ''}>{h.lstrip('>')}</th>" for h in heads)
    body = "".join(f"<tr>{row}</tr>" for row in rows)
    return WIDE.format(caption, f"<table><caption>{caption}</caption><tr>{head}</tr>{body}</table>")


def evidence(kernel):
    """Each measurement, the versions that made it, and the kernel."""
    evaluation = kernel["evaluation"]
    device = evaluation["device"]
    rows = []
    for m in evaluation["outcome"]["correct"]["measurements"]:
        dims = ", ".join(f"{name}={size}" for name, size in m["timed_case"]["dims"].items())
        rows.append(f"<td>{e(m['timed_case']['role'])}: {e(dims)}</td><td>{e(m['baseline'])}</td>{speedup(m)}"
                    f"<td class=n>{m['candidate_us']:.2f}</td><td class=n>{m['baseline_us']:.2f}</td>"
                    f"<td>{e(m['comparison'])}</td>")
    versions = ", ".join(filter(None, [device["driver"], device["toolkit"], device["evaluator"]]))
    return (f"<details><summary>Evidence and kernel: rank {kernel['rank']}, {author(kernel)}</summary>"
            + table("Measurements", ["case", "baseline", ">speed-up", ">interval", ">candidate µs", ">baseline µs",
                                     "comparison"], rows)
            + f"<p class=note>Correct on {evaluation['verified']} input sets before it was timed. {e(versions)}</p>"
              f"<pre tabindex=0>{e(kernel['candidate'])}</pre></details>")


def section(board, earlier):
    task, kernels = board["task"], board["kernels"]
    ranks = [f"<td class=n>{s['rank']}</td>{speedup(s)}<td>{author(s)}</td><td>{day(s)}</td>" for s in kernels]
    records = sorted((s for s in kernels if s["record"]), key=lambda s: s["confirmed_at_ms"])
    return (f"<h2>{e(task['id'])}{' (an earlier definition)' if earlier else ''}</h2>"
            f"<p>{e(', '.join(filter(None, [board['device'], board['kind'], board['toolkit']])))}. "
            f"{e(task['description'])}</p>"
            + table("Fastest kernels", [">rank", ">speed-up", ">interval", "by", "confirmed"], ranks)
            + table("Record history", ["when", ">speed-up", ">interval", "by"],
                    [f"<td>{day(s)}</td>{speedup(s)}<td>{author(s)}</td>" for s in records])
            + "".join(evidence(s) for s in kernels))


def page(boards):
    seen, sections = set(), []
    for board in boards:  # of equal ones the one that changed last comes first
        key = board["task"]["id"], board["kind"], board["device"], board["toolkit"]
        sections.append(section(board, key in seen))
        seen.add(key)
    return ("<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content=\"width=device-width\">"
            f"<title>Warpsmith leaderboard</title><style>{STYLE}.wide{{overflow-x:auto}}caption{{text-align:left;"
            "font-weight:bold}</style><body><main><h1>Warpsmith leaderboard</h1>"
            f"{RULES}{''.join(sections) or '<p>No kernel was confirmed yet.</p>'}</main></body></html>\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("-o", "--output", required=True)
    parser.add_argument("tasks", nargs="*")
    args = parser.parse_args()
    boards = []
    for path in args.tasks:
        with open(path, encoding="utf-8") as file:
            boards += numbers(json.load(file))["boards"]
    return save(page(boards), args.output)


if __name__ == "__main__":
    sys.exit(main())
