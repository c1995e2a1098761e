"""Names the operations that only change how a tensor is viewed. It does not load PyTorch."""

RESHAPES = frozenset("view _unsafe_view reshape squeeze unsqueeze alias detach".split())
PERMUTATIONS = frozenset("permute t transpose".split())
SPLITS = frozenset("split split_with_sizes unbind".split())
VIEWS = RESHAPES | PERMUTATIONS | SPLITS | {"expand", "slice", "select", "diagonal", "unfold"}
