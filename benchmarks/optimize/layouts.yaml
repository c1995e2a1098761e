# Channels-last and transposed layouts, as models pass them. tests/generator/layouts_test.py checks the defaults.
suite: layouts
tasks:
  - id: depthwise_norm
    inputs:
      x: {dtype: float32, shape: [n, 28, 28, 80], init: normal}
      w: {dtype: float32, shape: [80, 1, 7, 7], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [80], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 80], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          mixed = torch.conv2d(x.permute([0, 3, 1, 2]), w, b, [1, 1], [3, 3], [1, 1], 80)
          return torch.layer_norm(mixed.permute([0, 2, 3, 1]), [80]).contiguous()
    cases: {host: {train: [{n: 1}], edge: [{n: 2}]}, gpu: {train: [{n: 64}], edge: [{n: 3}]}}
  - id: depthwise_strided
    inputs:
      x: {dtype: float32, shape: [n, 56, 56, 72], init: normal}
      w: {dtype: float32, shape: [72, 1, 3, 3], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [72], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 72], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          return torch.relu(torch.conv2d(x.permute([0, 3, 1, 2]), w, b, [2, 2], [1, 1], [1, 1], 72)).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 4}], edge: [{n: 5}]}, gpu: {train: [{n: 256}], edge: [{n: 3}]}}
  - id: depthwise_causal
    inputs:
      x: {dtype: float32, shape: [n, 512, 256], init: normal}
      w: {dtype: float32, shape: [256, 1, 4], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [256], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 512, 256], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          mixed = torch.conv1d(x.transpose(1, 2), w, b, [1], [3], [1], 256)[:, :, :512]
          return torch.silu(mixed).transpose(1, 2).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: dense_small
    inputs:
      x: {dtype: float32, shape: [n, 16, 16, 16], init: normal}
      w: {dtype: float32, shape: [32, 16, 3, 3], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [32], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 16, 16, 32], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          return torch.relu(torch.conv2d(x.permute([0, 3, 1, 2]), w, b, [1, 1], [1, 1], [1, 1], 1)).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 1}], edge: [{n: 2}]}, gpu: {train: [{n: 64}], edge: [{n: 3}]}}
  - id: dense_large
    inputs:
      x: {dtype: float32, shape: [n, 28, 28, 64], init: normal}
      w: {dtype: float32, shape: [64, 64, 3, 3], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [64], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 64], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          return torch.relu(torch.conv2d(x.permute([0, 3, 1, 2]), w, b, [1, 1], [1, 1], [1, 1], 1)).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: upsampling
    inputs:
      x: {dtype: float32, shape: [n, 12, 12, 16], init: normal}
      w: {dtype: float32, shape: [16, 16, 4, 4], init: {kind: uniform, low: -0.2, high: 0.2}}
      b: {dtype: float32, shape: [16], init: {kind: uniform, low: -0.2, high: 0.2}}
    outputs: {y: {dtype: float32, shape: [n, 24, 24, 16], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, w: Tensor, b: Tensor) -> Tensor:
          return torch.conv_transpose2d(x.permute([0, 3, 1, 2]), w, b, [2, 2], [1, 1]).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 1}], edge: [{n: 2}]}, gpu: {train: [{n: 64}], edge: [{n: 3}]}}
  - id: max_pool
    inputs:
      x: {dtype: float32, shape: [n, 56, 56, 64], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 64], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.max_pool2d(x.permute([0, 3, 1, 2]), [3, 3], [2, 2], [1, 1]).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: average_pool_to_planes
    inputs:
      x: {dtype: float32, shape: [n, 56, 56, 64], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 64, 28, 28], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.avg_pool2d(x.permute([0, 3, 1, 2]), [2, 2]).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: global_pool
    inputs:
      x: {dtype: float32, shape: [n, 28, 28, 128], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 128], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.mean(x.permute([0, 3, 1, 2]), [2, 3])
    cases: {host: {train: [{n: 4}], edge: [{n: 5}]}, gpu: {train: [{n: 256}], edge: [{n: 3}]}}
  - id: group_norm
    inputs:
      x: {dtype: float32, shape: [n, 28, 28, 128], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 128], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.group_norm(x.permute([0, 3, 1, 2]), 8).permute([0, 2, 3, 1]).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: channel_norm_of_planes
    inputs:
      x: {dtype: float32, shape: [n, 96, 28, 28], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 28, 28, 96], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.layer_norm(x.permute([0, 2, 3, 1]), [96]).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: transposed_softmax
    inputs:
      x: {dtype: float32, shape: [n, 384, 256], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 256, 384], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.softmax(x.transpose(1, 2), 2).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: transposed_sum
    inputs:
      x: {dtype: float32, shape: [n, 384, 256], init: normal}
      z: {dtype: float32, shape: [n, 256, 384], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 256, 384], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor, z: Tensor) -> Tensor:
          return (z + x.transpose(1, 2)).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
  - id: transposed_scan
    inputs:
      x: {dtype: float32, shape: [n, 384, 256], init: normal}
    outputs: {y: {dtype: float32, shape: [n, 256, 384], rtol: 1e-4}}
    reference: |
      def reference(x: Tensor) -> Tensor:
          return torch.cumsum(x.transpose(1, 2), 2).contiguous()
    cases: {host: {train: [{n: 2}], edge: [{n: 3}]}, gpu: {train: [{n: 128}], edge: [{n: 3}]}}
