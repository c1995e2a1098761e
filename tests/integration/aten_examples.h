// References that cover each lowering in generator/aten. aten_lowering_test.cc defines their
// inputs.
#pragma once

#include <vector>

#include "schema/device.h"

namespace warpsmith {

struct AtenExample {
  const char* shape;
  const char* body;  // It is an expression, or statements that end with a return.
  Dtype dtype = Dtype::kFloat32;
};

inline std::vector<AtenExample> AtenExamples() {
  constexpr const char* kSame = "a, b, c";
  constexpr Dtype kLong = Dtype::kInt64;
  return {
      // These cover element-wise operations, promotions and scalars.
      {kSame, "torch.sub(x, v, alpha=s) * n / (2 - mask.int()) + u.unsqueeze(1)"},
      {kSame, "torch.gelu(x) + torch.silu(y) + torch.mish(x) + torch.hardswish(x * 3)"},
      {kSame, "torch.elu(x, s) + torch.leaky_relu(y, s) + torch.softplus(x, s) + torch.selu(y)"},
      {kSame, "torch.log_sigmoid(x) + torch.hardshrink(x) + torch.threshold(y, 0.1, s)"},
      {kSame, "x.clamp(-s, s) + x.clamp(max=y) + torch.max(x, y) + x.relu() * x.sign()"},
      {kSame, "x ** 3 + x ** -2 + x.abs() ** s + x.abs() ** -0.5 + 2 ** y + y.reciprocal()"},
      {kSame, "x.tan() + x.sinh() + torch.atan2(x, y) + x.erfc() + y.abs().log2() + x.round()"},
      {kSame, "x % y + torch.fmod(x, y) + torch.div(x, y, rounding_mode='floor')"},
      {kSame, "n // 3 + n % -3 + torch.div(n, 2, rounding_mode='trunc') + n ** 2", kLong},
      {kSame, "((n << 2) ^ ~n | (n >> 1)) & 77", kLong},
      {kSame, "(n > 0.5) & ~mask | torch.logical_xor(x.log().isnan(), n)", Dtype::kBool},
      {kSame, "torch.nan_to_num(x.log(), 1.0) + x.masked_fill(mask, s) + torch.lerp(x, y, s)"},
      {kSame, "x * (torch.exp(s) / torch.sqrt(float(c)) + c ** -0.5) + (c - 1) // 2"},
      {kSame, "x + torch.arange(c) + torch.arange(1.0, 2.0 * b, 2.0).unsqueeze(1)"},
      {kSame, "x + torch.tensor([1.0, s, 3.0]).sum() + torch.ones_like(y) + torch.eye(b, c)"},
      {kSame, "x.to(torch.float8_e4m3fn).to(y.dtype) + y.to(torch.float8_e5m2).to(y.dtype)"},
      // These cover reductions, norms and losses.
      {"b", "x.sum([0, 2]) + x.mean([0, -1]) + x.amax([0, 2]) + m.prod(1) + m.min(1)[0]"},
      {"", "x.sum() + x.max() + x.var() + x.std([0, 1, 2], False) + v.sum().sum(0)"},
      {"a, 1, c", "torch.logsumexp(x, [1], True) + torch.var(x, [1], correction=2, keepdim=True)"},
      {"a, c", "x.argmax(1) + x.min(1)[1] + x.argmin() + mask.sum(1) + n.argmax(1)", kLong},
      {"a, b", "mask.any(2) ^ (n > -4).all(-1)", Dtype::kBool},
      {kSame, "torch.softmax(x, 1) + torch.log_softmax(y * s, -1)"},
      {kSame, "torch.layer_norm(x, [c], v, v, s) + torch.rms_norm(y, [b, c], m, s)"},
      {kSame, "torch.group_norm(x, 2, u, u, s) + torch.group_norm(y, 4)"},
      {kSame, "torch.batch_norm(x, u, u, None, None, True, 0.1, s, False)"},
      {kSame, "torch.batch_norm(x, u, None, u, u.abs(), False, 0.1, 1e-5, False)"},
      {kSame, "torch.instance_norm(x, u, u, None, None, True, 0.1, 1e-5, False)"},
      {"a, b", "x.norm(1, [2]) + torch.cosine_similarity(x, y, 2) + torch.pairwise_distance(x, y)"},
      {"", "torch.huber_loss(x, y, delta=s) + torch.smooth_l1_loss(x, y) + torch.l1_loss(x, y)"},
      {"", "torch.cross_entropy_loss(x.flatten(0, 1), ids.flatten(), v.abs(), 1, 2)"},
      {"", "torch.cross_entropy_loss(x, y.softmax(1), label_smoothing=s / 4)"},
      {"", "torch.binary_cross_entropy_with_logits(x, y.sigmoid()) + torch.kl_div(x, y.abs(), 2)"},
      {kSame, "x.cumsum(1) + y.cumprod(-1) + x.cummax(2)[0] + mask.cumsum(0)"},
      {"a, 3, c", "x.topk(3, 1)[0] + x.topk(3, 1, False)[1]"},
      // These cover views and branches.
      {"c, a * b", "x.permute(2, 0, 1).flatten(1) + x.reshape(-1, c).t()"},
      {"a, 2, b / 2 * c", "x.view(a, 2, b // 2, c).flatten(2)"},
      {"a, (b - 1) / 2, 2", "x[:, 1:-1:2, -2:] + y[-1, 2::2, :2] + v[1]"},
      {"a, b, min(c, 5)", "x[:, :, :5]"},
      {"a, b / 2, c", "x.chunk(2, 1)[1] * torch.glu(y, 1)"},
      {kSame, "x.flip([0, 2]) + torch.roll(y, [2], [2]) + v.expand(b, c)"},
      {"2, b, 3 * c", "m.repeat(2, 1, 3) + m.repeat_interleave(3, 1)"},
      {"b, (c - 3) / 2 + 1, 3", "m.unfold(1, 3, 2)"},
      {"a, min(b, c - 1)", "x.diagonal(1, 1, 2)"},
      {"2, c", "(m * 2).as_strided([2, c], [1, 2], 1)"},
      {"b, c", "strided * m"},
      {"a, b, 2 * c + 1", "torch.cat([x, ids.unsqueeze(2), y * 2], -1)"},
      {"b, 2, c", "torch.stack([m, m.triu(1) + m.tril(-1) * 2], 1)"},
      {"a, b, c + 3", "torch.pad(x, [1, 2, -1, 1], value=s) + torch.pad(y, [2, 1], 'reflect')"},
      {"a, b, c + 3", "torch.pad(x, [1, 2], 'replicate') + torch.pad(y, [2, 1], 'circular')"},
      {"a, b / 4, 2 * h, 2 * w", "torch.pixel_shuffle(image, 2)"},
      {"a, b, 2 * h, 2 * w", "torch.upsample_nearest2d(image, None, [2.0, 2.0])"},
      {"a, b, 5, 4", "torch.upsample_bilinear2d(image, [5, 4], True)"},
      // These cover writes in place, and control flow.
      {kSame, "z = x.clone()\nz[:, 1::2] += 1\nz.transpose(1, 2)[:, -1] = u\nreturn z.relu_()"},
      {kSame, "z = x * 2\nrow = z[0]\nz.view(-1).mul_(s)\nz[mask] = 3.0\nreturn z + row"},
      {kSame, "assert c > 1\nfor i in range(3):\n    x = x * y if i != 1 else x + i\nreturn x"},
      {kSame, "if a == 1:\n    return x.softmax(0) * s\nreturn x.softmax(0) * s"},
      // These cover indexing.
      {"a, b, 1", "x.gather(2, ids.unsqueeze(2))"},
      {"a, b, b", "torch.embedding(m.t(), ids)"},
      {"a, b, a * b", "x.index_select(2, ids.flatten())"},
      {"b, a, b, c", "m[:, n]"},
      {"a, b, b, w", "volume[:, :1].squeeze(1).unsqueeze(3)[0, ids, ids[0]].expand(a, b, b, -1)"},
      {"a, b, a, h", "volume.transpose(2, 4).transpose(2, 3)[:, ids % 2, :, ids % 3][..., 0]"},
      {kSame, "x.scatter(2, ids.unsqueeze(2), y) + x.scatter(2, ids[:, :2].unsqueeze(2), s)"},
      {kSame, "x.scatter_add(2, n[:, :, :3].abs() % c, y) + torch.one_hot(ids, c)"},
      // These cover pooling.
      {"a, b, (h - 1) / 2 + 1, w - 2", "torch.max_pool2d(image, [3, 2], [2, 1], [1, 0], [1, 2])"},
      {"a, b, h / 2 + 1, w / 2 + 1",
       "torch.max_pool2d_with_indices(image, [3], [2], [1], ceil_mode=True)[1]", kLong},
      {"a, b, c / 2", "torch.max_pool1d(x, [2]) + torch.avg_pool1d(y, [2])"},
      {"a, b, h / 2 + 1, w / 2 + 1",
       "torch.avg_pool2d(image, [3], [2], [1], True) + "
       "torch.avg_pool2d(image, [3], [2], [1], True, False) * 2"},
      {"a, b, (h + 2) / 3, (w + 2) / 3", "torch.avg_pool2d(image, [2], [3], [0], True, True, 5)"},
      {"a, 2, c / 2, h / 2, w / 2",
       "torch.avg_pool3d(volume, [2]) + torch.max_pool3d(volume, [2])"},
      {"a, b, 3, 4",
       "torch.adaptive_avg_pool2d(image, [3, 4]) + torch.adaptive_max_pool2d(image, [3, 4])[0]"},
      {"a, 2, 1, 1, 2",
       "torch.adaptive_avg_pool3d(volume, [1, 1, 2]) + torch.adaptive_avg_pool3d(volume, [1, 1, "
       "1])"},
      // These cover products and convolutions.
      {"a, b, b", "torch.linear(x, m, u) + x @ y.mT + torch.einsum('ijk,lk->ijl', [x, m])"},
      {"b, b",
       "torch.addmm(m[:, :1], m, m.t(), beta=s, alpha=2) + torch.outer(m @ v, u) * v.dot(v)"},
      {"a, b, b", "torch.baddbmm(u, x, y.mT)"},
      {"a, b, (h + 1) / 2, w - 2",
       "torch.conv2d(image, filters, u, [2, 1], [1, 0], [1, 2], b // 2)"},
      {"a, 4, 2 * h, 2 * w - 1", "torch.conv_transpose2d(image, filters, None, [2], [1], [1], 2)"},
      {kSame, "torch.conv1d(x, m[:, :3].unsqueeze(1), None, [1], 'same', [1], b)"},
      {kSame, "torch.scaled_dot_product_attention(x, y, x, is_causal=True, scale=s)"},
      {kSame, "torch.scaled_dot_product_attention(x, y, x, (ids > 2).unsqueeze(2) & (u > 0))"},
      {"a, b, h, w",
       "torch.scaled_dot_product_attention(image, image[:, :2], image[:, 2:4], enable_gqa=True)"},
  };
}

}  // namespace warpsmith
