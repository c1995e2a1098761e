# yaml-language-server: $schema=../../schema/suite.schema.json
# New combinations of the operations in train.yaml. The tiny language model is never trained on them.
suite: tiny_held_out
tasks:
  - id: double
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 2
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: affine
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 3 + 2
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: relu_squared
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x) * x
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: subtract_relu
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.relu(x - z)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: absolute_sum
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.abs(x + z)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: multiply_add
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x * z + x
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: difference_of_squares
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x * x - z * z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: absolute_gate
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.abs(x) * z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
