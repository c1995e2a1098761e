# yaml-language-server: $schema=../schema/suite.schema.json
# The problem of runs/discover.yaml.
suite: one_task
tasks:
  - id: centered_tanh
    inputs:
      x: {dtype: float32, shape: [rows, cols], init: normal}
    outputs:
      y: {dtype: float32, shape: [rows, cols], rtol: 1e-4}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.tanh(x - x.mean(-1, keepdim=True))
    cases:
      gpu:
        train: [{rows: 8192, cols: 4096}]
        edge: [{rows: 3, cols: 5003}, {rows: 257, cols: 33}]
      host:
        train: [{rows: 64, cols: 512}]
        edge: [{rows: 3, cols: 1003}, {rows: 17, cols: 33}]
