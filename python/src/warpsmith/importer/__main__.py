"""The entry point that the `warpsmith` command starts."""

import sys

from warpsmith._collector import collect_rarely
from warpsmith.importer.main import main

if __name__ == "__main__":
    collect_rarely()
    sys.exit(main())
