"""The MCP tools that need `torch.compile`, whose packages take minutes to build."""

import re

from test_mcp import TASK, ask


def test_baseline_gives_both_times_and_inductor_its_code(house):
    (times, times_failed), (code, code_failed) = ask(
        house, ("baseline", {"task": TASK}), ("inductor", {"task": TASK})
    )
    assert not times_failed, times
    assert re.search(r"eager.*\d us", times), times
    assert re.search(r"torch\.compile.*\d us", times), times
    assert not code_failed, code
    assert "cpp_fused" in code
