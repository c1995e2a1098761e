"""The entry point that the `warpsmith` command starts."""

import sys

from warpsmith.importer.main import main

if __name__ == "__main__":
    sys.exit(main())
