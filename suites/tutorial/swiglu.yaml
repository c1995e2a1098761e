# The task of the tutorial's steps 1 and 3.
suite: tutorial
tasks:
  - id: swiglu
    inputs:
      gate: {dtype: float32, shape: [n], init: normal}
      up: {dtype: float32, shape: [n], init: normal}
    outputs:
      y: {dtype: float32, shape: [n], rtol: 1e-4}
    reference: |
      def reference(gate: Tensor, up: Tensor) -> Tensor:
          return torch.silu(gate) * up
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 65536}], edge: [{n: 1001}]}
    starter: swiglu.cu
