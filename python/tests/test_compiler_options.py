"""An exported kernel is compiled with the options that it was evaluated with."""

from warpsmith.execution import compiler_options
from warpsmith.execution.nvrtc import compile_kernels
from warpsmith.plans.comment import plan_of

CANDIDATE = """/* warpsmith
launches: [{kernel: k, grid: 1, block: 1, args: y}]
options: [-O3, -use_fast_math, -DTILE=16, -D__CUDA_NO_HALF_OPERATORS__, --maxrregcount=64]
*/
// nvcc-options: -D TILE=32 -DNDEBUG --ftz false -Xptxas -v,-maxrregcount=40
__global__ void k(float* y) { static_assert(TILE == 32 && __LINE__ == 6); assert(y); }
"""


def test_options_from_the_plan_and_from_comments_take_effect():
    options = compiler_options.options_of(CANDIDATE, plan_of(CANDIDATE))
    flags = compiler_options.nvrtc_flags(options)
    assert flags == ["--use_fast_math", "--maxrregcount=40", "--ftz=false", "-DNDEBUG"]
    source = compiler_options.with_macros(CANDIDATE, options)
    code, _ = compile_kernels(source, ["k"], "sm_90a", flags)
    assert b"__assertfail" not in code
