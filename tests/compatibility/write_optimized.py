#!/usr/bin/env python3
"""Writes optimized.tar.xz and kernel-store.tar.xz of a new release, with its `warpsmith optimize`.

    write_optimized.py WARPSMITH FOLDER

The first archive has the folder of an optimization with `--no-compile`. The second has the folder
of an optimization with Inductor, and the store that both have filled. Both cover training steps.
"""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from write_directory import archive, new_release

MODULE = Path(__file__).resolve().parents[1] / "gpu" / "norm_module.py"


def main() -> None:
    program, release = new_release(__doc__, "optimized.tar.xz")
    with tempfile.TemporaryDirectory(prefix="warpsmith-golden-") as scratch:
        folder = Path(scratch)
        (folder / "norm.py").write_text(MODULE.read_text().replace("8192, 4096", "16, 256"))
        # optimized.py names the package that wrote it. That copy must not outlive this script.
        shutil.copytree(program.parents[1] / "share/warpsmith", folder / "share")
        command = [program, "optimize", "norm.py", "--device=host", "--evaluations=4"]
        command += ["--keep-slower", "--train", "--store=store"]
        environment = os.environ | {"WARPSMITH_SHARE": str(folder / "share")}
        for flags in (["--no-compile"], ["--out=compiled"]):
            subprocess.run([*command, *flags], cwd=folder, env=environment, check=True)
        archive(release / "optimized.tar.xz", folder, "optimized")
        archive(release / "kernel-store.tar.xz", folder, "store", "compiled")


if __name__ == "__main__":
    main()
