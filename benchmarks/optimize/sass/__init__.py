"""Counts the instructions that a launch issues, by executing its SASS for sm_90a on the CPU.

`execution.py` runs a sample of the launch's blocks with its real arguments. The count therefore
has each loop's trip count, the path that the sizes select, and both sides of a divergent branch.
An instruction counts once per warp that reaches it, even if its predicate is false.

The count has these limits:

- Other blocks are assumed to cost the sample's mean.
- Global memory holds the synthetic data of `machine.py`, so a branch on data may be taken more or
  less often than with a task's inputs. Stores to global memory have no effect.
- A block that reads the shared memory of another block of its cluster gets its own.
- Special functions are exact, and tensor-core products and fp8 conversions give arbitrary numbers.
- An instruction that is not implemented raises `Unsupported` when a thread reaches it.
"""
