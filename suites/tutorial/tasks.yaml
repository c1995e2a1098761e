# The tasks of train.yaml.
suite: tutorial
tasks:
  - id: scale
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 3
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: shift
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x + 2
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: square
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * x
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: affine
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 4 + 1
    cases: {train: [{n: 16384}], edge: [{n: 1001}]}
