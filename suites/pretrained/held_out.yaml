# yaml-language-server: $schema=../../schema/suite.schema.json
# No stage of runs/pretrained.yaml trains on these expressions.
suite: pretrained_held_out
tasks:
  - id: times_7
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 7
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: plus_6
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x + 6
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: square_minus_4
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * x - 4
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: times_5_minus_x
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 5 - x
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: minus_3
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x - 3
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: times_9_plus_2
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 9 + 2
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: square_plus_5
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * x + 5
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
  - id: times_8_minus_1
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [n], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x * 8 - 1
    cases: {train: [{n: 65536}], edge: [{n: 1001}]}
