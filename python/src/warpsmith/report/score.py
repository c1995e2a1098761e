"""Writes the page of `warpsmith score`, whose tables and fast_p curves the dashboard draws.

    python -m warpsmith.report.score -o report.html SCORE.json TEXT.json

TEXT.json holds the terminal's tables as one string. The page shows them where scripts cannot run.
"""

import argparse
import html
import json
import pathlib
import sys

from warpsmith.report import one_file


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-o", "--output", required=True)
    parser.add_argument("files", nargs=2, type=pathlib.Path)
    given = parser.parse_args()
    score, text = (json.loads(file.read_bytes()) for file in given.files)
    web_page = one_file.head([], score=score)  # type: ignore[no-untyped-call]
    if not web_page:
        print(f"score: the page has no curves, because {one_file.NOT_BUILT}", file=sys.stderr)
    body = f"<pre>{html.escape(text)}</pre><p>The fast_p curves need JavaScript.</p>"
    title = "Warpsmith score"
    page = one_file.document(title, web_page or "", body)  # type: ignore[no-untyped-call]
    status: int = one_file.save(page, given.output)  # type: ignore[no-untyped-call]
    return status


if __name__ == "__main__":
    sys.exit(main())
