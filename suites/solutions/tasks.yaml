# These tasks are small versions of the exercises on kernel-writing sites.
suite: solutions
tasks:
  - id: vector_add
    inputs:
      a: {dtype: float32, shape: [n], init: normal}
      b: {dtype: float32, shape: [n], init: normal}
    outputs: {c: {dtype: float32, shape: [n], rtol: 1e-5}}
    reference: |
      def reference(a: Tensor, b: Tensor) -> Tensor:
          return a + b
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1}, {n: 1003}]}
      host: {train: [{n: 32768}], edge: [{n: 1}, {n: 1003}]}

  - id: leaky_relu
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    scalars: {alpha: {dtype: float32, value: 0.125}}
    outputs: {y: {dtype: float32, shape: [rows, cols], rtol: 1e-5}}
    reference: |
      def reference(x: Tensor, alpha: float) -> Tensor:
          return torch.where(x > 0, x, x * alpha)
    cases:
      gpu: {train: [{rows: 4096, cols: 2048}], edge: [{rows: 3, cols: 101}]}
      host: {train: [{rows: 64, cols: 512}], edge: [{rows: 3, cols: 101}]}

  - id: softmax
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [rows, cols], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.softmax(x, -1)
    cases:
      gpu: {train: [{rows: 8192, cols: 1024}], edge: [{rows: 3, cols: 101}, {rows: 1, cols: 1}]}
      host: {train: [{rows: 16, cols: 512}], edge: [{rows: 3, cols: 101}, {rows: 1, cols: 1}]}

  - id: matmul
    inputs:
      a: {dtype: float32, shape: [m, k], init: normal}
      b: {dtype: float32, shape: [k, n], init: normal}
    outputs: {c: {dtype: float32, shape: [m, n], rtol: 1e-4}}
    reference: |
      def reference(a: Tensor, b: Tensor) -> Tensor:
          return torch.matmul(a, b)
    cases:
      gpu: {train: [{m: 512, n: 768, k: 256}], edge: [{m: 5, n: 7, k: 33}]}
      host: {train: [{m: 32, n: 48, k: 64}], edge: [{m: 5, n: 7, k: 33}]}

  - id: matmul_tf32
    precision: tf32
    inputs:
      a: {dtype: float32, shape: [m, k], init: normal}
      b: {dtype: float32, shape: [k, n], init: normal}
    outputs: {c: {dtype: float32, shape: [m, n], rtol: 1e-4}}
    reference: |
      def reference(a: Tensor, b: Tensor) -> Tensor:
          return torch.matmul(a, b)
    cases:
      gpu: {train: [{m: 512, n: 768, k: 256}], edge: [{m: 5, n: 7, k: 33}]}
      host: {train: [{m: 32, n: 48, k: 64}], edge: [{m: 5, n: 7, k: 33}]}

  - id: transpose
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [cols, rows], compare: exact}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.transpose(x, 0, 1).contiguous()
    cases:
      gpu: {train: [{rows: 4096, cols: 2048}], edge: [{rows: 33, cols: 70}]}
      host: {train: [{rows: 128, cols: 192}], edge: [{rows: 33, cols: 70}]}

  - id: sum
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [1], rtol: 1e-4, order_free: true}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.sum(x, 0, True)
    cases:
      gpu: {train: [{n: 1048576}], edge: [{n: 1}, {n: 1003}]}
      host: {train: [{n: 16384}], edge: [{n: 1}, {n: 1003}]}

  - id: prefix_sum
    inputs: {x: {dtype: int32, shape: [n], init: {kind: integer, low: -9, high: 9}}}
    outputs: {y: {dtype: int32, shape: [n], compare: exact}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.cumsum(x, 0, dtype=x.dtype)
    cases:
      gpu: {train: [{n: 4194304}], edge: [{n: 1}, {n: 1003}]}
      host: {train: [{n: 8192}], edge: [{n: 1}, {n: 1003}]}

  - id: conv1d
    inputs:
      signal: {dtype: float32, shape: [n], init: normal}
      taps: {dtype: float32, shape: [k], init: normal}
    outputs: {y: {dtype: float32, shape: [n - k + 1], rtol: 1e-4}}
    reference: |
      def reference(signal: Tensor, taps: Tensor) -> Tensor:
          return torch.conv1d(signal.view(1, 1, -1), taps.view(1, 1, -1)).view(-1)
    precision: full
    cases:
      gpu: {train: [{n: 1048576, k: 15}], edge: [{n: 101, k: 3}]}
      host: {train: [{n: 8192, k: 15}], edge: [{n: 101, k: 3}]}

  - id: histogram
    inputs: {x: {dtype: int32, shape: [n], init: {kind: integer, low: 0, high: 31}}}
    outputs: {counts: {dtype: int32, shape: [32], compare: exact}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.zeros([32], dtype=x.dtype, device=x.device).index_add_(0, x, torch.ones_like(x))
    cases:
      gpu: {train: [{n: 1048576}], edge: [{n: 1}, {n: 1003}]}
      host: {train: [{n: 16384}], edge: [{n: 1}, {n: 1003}]}

  - id: reverse
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {x: {dtype: float32, shape: [n], compare: exact}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return x.copy_(torch.flip(x, [0]))
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 2}, {n: 1003}]}
      host: {train: [{n: 32768}], edge: [{n: 2}, {n: 1003}]}

  - id: half_axpy
    inputs:
      x: {dtype: float16, shape: [n], init: normal}
      y: {dtype: float16, shape: [n], init: normal}
    scalars: {alpha: {dtype: float32, value: 1.5}}
    outputs: {z: {dtype: float16, shape: [n], rtol: 2e-3}}
    reference: |
      def reference(x: Tensor, y: Tensor, alpha: float) -> Tensor:
          return torch.add(y, x, alpha=alpha)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1}, {n: 1003}]}
      host: {train: [{n: 32768}], edge: [{n: 1}, {n: 1003}]}

  - id: attention
    inputs:
      q: {dtype: float16, shape: [heads, n, 32], init: normal}
      k: {dtype: float16, shape: [heads, n, 32], init: normal}
      v: {dtype: float16, shape: [heads, n, 32], init: normal}
    outputs: {y: {dtype: float16, shape: [heads, n, 32], rtol: 1e-2}}
    reference: |
      def reference(q: Tensor, k: Tensor, v: Tensor) -> Tensor:
          return torch.scaled_dot_product_attention(q, k, v)
    cases:
      gpu: {train: [{heads: 32, n: 1024}], edge: [{heads: 1, n: 45}]}
      host: {train: [{heads: 2, n: 96}], edge: [{heads: 1, n: 45}]}
