"""The generator of docs/reference/. `tools/reference` runs it."""
