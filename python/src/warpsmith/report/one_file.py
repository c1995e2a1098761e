"""The web page (dashboard/) as part of a report: its style, its script, and the runs that it shows without a gateway."""
import base64
import contextlib
import errno
import hashlib
import json
import os
import pathlib
import re
import sys

INPUT, MISSING, EXHAUSTED = 2, 3, 5
ASSETS = pathlib.Path(os.environ.get("WARPSMITH_SHARE", "share/warpsmith")) / "dashboard" / "assets"
NOT_BUILT = "the dashboard is not built: run tools/setup, which installs npm, and build again"


def head(runs, assets=ASSETS, boards=None, score=None):
    """Elements for a document's head; `runs` as `warpsmith report` fetched them. None: the page was not built.
    With `boards`, the page shows these leaderboards instead, and with `score` the JSON of `warpsmith score`."""
    script, style = ("".join(file.read_text("utf-8") for file in assets.glob(kind)) for kind in ("*.js", "*.css"))
    if not script:
        return None
    # HTML looks for these in a script, whatever they mean there.
    script = re.sub(r"<(?=/script|!--)", r"\\x3c", script, flags=re.I)
    saved = {"saved": runs, "saved-boards": boards, "saved-score": score}
    data = "".join(f"<script type=application/json id={name}>"
                   + json.dumps(value, separators=(",", ":")).replace("<", "\\u003c") + "</script>"
                   for name, value in saved.items() if value is not None)
    # Strangers wrote what is in it: no script runs but this one, and nothing is fetched.
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    policy = f"default-src 'none'; script-src 'sha256-{digest}'; style-src 'unsafe-inline'; img-src data:"
    return (f'<meta http-equiv=Content-Security-Policy content="{policy}"><style>{style}</style>'
            f"{data}<script type=module>{script}</script>")


def document(title, web_page, body):
    """Returns the HTML file. `body` is what it shows until the script has started."""
    return ("<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>"
            f"<title>{title}</title>{web_page}<body><main><h1>{title}</h1>{body}</main></body></html>\n")


def write_runs(paths, file):
    """Writes the element that `head` would make of the runs in these JSON files, without loading them."""
    file.write("<script type=application/json id=saved>")
    for index, path in enumerate(paths):
        file.write("," if index else "[")
        with open(path, encoding="utf-8") as run:
            while piece := run.read(1 << 20):
                file.write(piece.replace("<", "\\u003c"))
    file.write("]</script>")


def save(text, output, run_files=()):
    """Returns the exit status. The runs in `run_files` are embedded after the title of the document `text`."""
    before, title_end, after = text.partition("</title>")
    fresh = f"{output}.tmp-{os.getpid()}"  # the page of yesterday stays until today's is whole
    try:
        with open(fresh, "w", encoding="utf-8") as file:
            file.write(before + title_end)
            if run_files:
                write_runs(run_files, file)
            file.write(after)
        os.replace(fresh, output)
    except OSError as error:
        with contextlib.suppress(OSError):
            os.unlink(fresh)
        print(f"report: {output} cannot be written: {error.strerror}", file=sys.stderr)
        return EXHAUSTED if error.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG) else INPUT
    return 0
