# Small tasks for the list of evaluations that must end the same on every device kind.
suite: evaluation
tasks:
  - id: softmax
    inputs: {x: {dtype: float32, shape: [rows, cols], init: normal}}
    outputs: {y: {dtype: float32, shape: [rows, cols], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.softmax(x, -1)
    work: {flops: 5 * rows * cols}
    cases:
      gpu:
        train: [{rows: 4096, cols: 2048}]
        holdout: [{rows: 2048, cols: 3072}]
        edge: [{rows: 3, cols: 501}, {rows: 0, cols: 7}, {rows: 1, cols: 1}]
      host:
        train: [{rows: 64, cols: 512}]
        holdout: [{rows: 48, cols: 640}]
        edge: [{rows: 3, cols: 501}, {rows: 0, cols: 7}, {rows: 1, cols: 1}]

  - id: total
    inputs: {x: {dtype: float32, shape: [n], init: normal}}
    outputs: {y: {dtype: float32, shape: [1], rtol: 1e-4, order_free: true}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.sum(x, 0, True)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1}, {n: 1000003}]}
      host: {train: [{n: 65536}], edge: [{n: 1}, {n: 10007}]}

  # On a GPU eager PyTorch rounds it to TF32 by itself, and is off by more than an exact kernel may be.
  - id: transposed_convolution
    inputs:
      x: {dtype: float32, shape: [n, ins, h, w], init: normal}
      k: {dtype: float32, shape: [ins, outs, kh, kw], init: normal}
    outputs:
      y: {dtype: float32, shape: [n, outs, h + kh - 1, w + kw - 1], rtol: 1e-3}
    reference: |
      def reference(x: Tensor, k: Tensor) -> Tensor:
          return torch.conv_transpose2d(x, k)
    precision: pytorch
    cases:
      gpu:
        train: [{n: 16, ins: 32, outs: 64, h: 16, w: 32, kh: 3, kw: 5}]
        edge: [{n: 1, ins: 3, outs: 2, h: 5, w: 7, kh: 3, kw: 5}]
      host:
        train: [{n: 2, ins: 8, outs: 8, h: 12, w: 16, kh: 3, kw: 5}]
        edge: [{n: 1, ins: 3, outs: 2, h: 5, w: 7, kh: 3, kw: 5}]

  # Layers of PyTorch's with what can be fused between them.
  - id: layers
    inputs:
      x: {dtype: float32, shape: [n, 3, h, w], init: normal}
      k: {dtype: float32, shape: [8, 3, 3, 3], init: {kind: normal, fan: 27}}
      b: {dtype: float32, shape: [8], init: normal}
      t: {dtype: float32, shape: [8, 4, 4, 4], init: {kind: normal, fan: 32}}
      v: {dtype: float32, shape: [outs, 16 * h * w], init: {kind: normal, fan: 16 * h * w}}
      c: {dtype: float32, shape: [outs], init: normal}
    outputs: {y: {dtype: float32, shape: [n, outs], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, k: Tensor, b: Tensor, t: Tensor, v: Tensor, c: Tensor) -> Tensor:
          first = torch.relu(torch.conv2d(x, k, b, [1, 1], [1, 1]))
          second = torch.relu(torch.conv_transpose2d(first, t, None, [2, 2], [1, 1]))
          return torch.addmm(c, torch.flatten(second, 1), torch.t(v))
    cases:
      gpu: {train: [{n: 64, h: 32, w: 32, outs: 128}], edge: [{n: 1, h: 5, w: 7, outs: 3}]}
      host: {train: [{n: 2, h: 8, w: 8, outs: 16}], edge: [{n: 1, h: 5, w: 7, outs: 3}]}

  - id: products
    inputs:
      a: {dtype: float32, shape: [g, m, k], init: {kind: normal, fan: k}}
      b: {dtype: float32, shape: [g, k, m], init: normal}
      s: {dtype: float32, shape: [m], init: normal}
      w: {dtype: float32, shape: [o, k], init: {kind: normal, fan: k}}
      u: {dtype: float32, shape: [k, o], init: normal}
      c: {dtype: float32, shape: [o], init: normal}
    outputs:
      y: {dtype: float32, shape: [g, m, o], rtol: 1e-4}
      z: {dtype: float32, shape: [o, o], rtol: 1e-4}
    reference: |
      def reference(a: Tensor, b: Tensor, s: Tensor, w: Tensor, u: Tensor, c: Tensor) -> Tuple[Tensor, Tensor]:
          square = torch.mm(w, u)
          return (torch.matmul(torch.bmm(torch.baddbmm(s, a, b), a), torch.t(w)) + c,
                  torch.addmm(c, square, square))
    cases:
      gpu: {train: [{g: 16, m: 256, k: 128, o: 512}], edge: [{g: 1, m: 3, k: 5, o: 2}]}
      host: {train: [{g: 2, m: 16, k: 24, o: 32}], edge: [{g: 1, m: 3, k: 5, o: 2}]}

  - id: attention
    inputs:
      q: {dtype: float32, shape: [4, n, 8], init: normal}
      kv: {dtype: float32, shape: [2, n, 8], init: normal}
      bias: {dtype: float32, shape: [n, n], init: normal}
    outputs: {y: {dtype: float32, shape: [4, n, 8], rtol: 1e-4}}
    reference: |
      def reference(q: Tensor, kv: Tensor, bias: Tensor) -> Tensor:
          first = torch.scaled_dot_product_attention(q, q, q, is_causal=True)
          return torch.scaled_dot_product_attention(first, kv, kv, bias, scale=0.25, enable_gqa=True)
    cases: {train: [{n: 32}], edge: [{n: 3}]}

  - id: by_hand
    inputs:
      a: {dtype: float32, shape: [n, n], init: normal}
      b: {dtype: float32, shape: [n, n], init: normal}
    outputs: {y: {dtype: float32, shape: [n, n], rtol: 1e-4}}
    reference: |
      def reference(a: Tensor, b: Tensor) -> Tensor:
          return torch.mm(a, b)
    ops: none
    cases: {train: [{n: 32}], edge: [{n: 3}]}

  - id: signals
    inputs:
      x: {dtype: float32, shape: [n, 4, length], init: normal}
      k: {dtype: float32, shape: [6, 2, 5], init: {kind: normal, fan: 10}}
      b: {dtype: float32, shape: [6], init: normal}
      v: {dtype: float32, shape: [n, 3, size, size, size], init: normal}
      q: {dtype: float32, shape: [4, 3, 3, 1, 3], init: {kind: normal, fan: 27}}
    outputs:
      y: {dtype: float32, shape: [n, 6, (length - 3) / 2 + 1], rtol: 1e-4}
      z: {dtype: float32, shape: [n, 4, size, size, size], rtol: 1e-4}
    reference: |
      def reference(x: Tensor, k: Tensor, b: Tensor, v: Tensor, q: Tensor) -> Tuple[Tensor, Tensor]:
          return torch.conv1d(x, k, b, [2], [1], [1], 2), torch.conv3d(v, q, None, [1, 1, 1], [1, 0, 1])
    cases:
      gpu: {train: [{n: 64, length: 4096, size: 24}], edge: [{n: 1, length: 9, size: 3}]}
      host: {train: [{n: 2, length: 256, size: 6}], edge: [{n: 1, length: 9, size: 3}]}

  # Updated in place: w holds the input's content before each launch.
  - id: descent
    inputs:
      w: {dtype: float32, shape: [n], init: normal}
      g: {dtype: float32, shape: [n], init: normal}
    scalars: {rate: {dtype: float32, value: 0.125}}
    outputs: {w: {dtype: float32, shape: [n], rtol: 1e-5}}
    reference: |
      def reference(w: Tensor, g: Tensor, rate: float) -> Tensor:
          return w.sub_(g, alpha=rate)
    cases:
      gpu: {train: [{n: 16777216}], edge: [{n: 1}, {n: 1000003}]}
      host: {train: [{n: 65536}], edge: [{n: 1}, {n: 10007}]}
