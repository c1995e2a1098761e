# yaml-language-server: $schema=../../schema/suite.schema.json
# The element-wise tasks that the tiny language model is trained on (docs/training.md#training-from-random-weights).
suite: tiny
tasks:
  - id: scale
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 3
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: shift
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x + 2
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: square
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * x
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: relu
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.relu(x)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: absolute
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.abs(x)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: leaky
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.maximum(x, x * 0.5)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: add
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x + z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: subtract
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x - z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: multiply
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x * z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: maximum
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.maximum(x, z)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: axpy
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x * 2 + z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: add_relu
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.relu(x + z)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: distance
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.abs(x - z)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: sum_of_squares
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return x * x + z * z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: softsign
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x / (torch.abs(x) + 1)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
  - id: gate
    inputs:
      x: {dtype: float32, shape: [n], init: normal}
      z: {dtype: float32, shape: [n], init: normal}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return torch.relu(x) * z
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1001}]}
      host: {train: [{n: 16384}], edge: [{n: 1001}]}
