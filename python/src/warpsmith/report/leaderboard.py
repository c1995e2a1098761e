"""The dashboard's leaderboards as one HTML page that needs nothing else.

    python -m warpsmith.report.leaderboard -o leaderboard.html [TASK.json ...]

Each file is what `warpsmith leaderboard TASK --json` prints. Exit status: as `warpsmith report`.
"""
import argparse
import json
import sys

from warpsmith.report import one_file


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("-o", "--output", required=True)
    parser.add_argument("tasks", nargs="*")
    args = parser.parse_args()
    boards = []
    for path in args.tasks:
        with open(path, encoding="utf-8") as file:
            boards += json.load(file)["boards"]
    web_page = one_file.head([], boards=boards)
    if not web_page:
        print(f"leaderboard: {one_file.NOT_BUILT}", file=sys.stderr)
        return one_file.MISSING
    return one_file.save(one_file.document("Warpsmith leaderboard", web_page, "<p>This page needs JavaScript.</p>"),
                         args.output)


if __name__ == "__main__":
    sys.exit(main())
