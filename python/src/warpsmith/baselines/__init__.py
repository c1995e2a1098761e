"""Builds torch.compile baselines and compares kernels with them.

`tools/baselines` and `tools/compare` are links to `__main__.py` and `compare.py`. The modules also
run as scripts, so they import nothing from the rest of the package except `pytorch_releases`,
to which this folder has a link.
"""
