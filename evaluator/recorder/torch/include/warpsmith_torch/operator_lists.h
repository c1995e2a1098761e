// The ATen operators that C++ code can call, by result type and by form.
#pragma once

// clang-format off

// Each of these is a function, a method and an in-place method.
#define WARPSMITH_OPERATORS_WITH_IN_PLACE(X) \
  X(abs) X(add) X(addcdiv) X(addcmul) X(addmm) X(ceil) X(clamp) X(clamp_max) X(clamp_min) X(clip) \
  X(cos) X(div) X(erf) X(exp) X(expm1) X(floor) X(fmod) X(lerp) X(log) X(log1p) X(log2) \
  X(masked_fill) X(mul) X(neg) X(pow) X(reciprocal) X(relu) X(remainder) X(round) X(rsqrt) \
  X(sigmoid) X(sign) X(sin) X(sqrt) X(square) X(squeeze) X(sub) X(tanh) X(transpose) X(tril) \
  X(triu) X(unsqueeze)

// Each of these is a function and a method.
#define WARPSMITH_OPERATORS(X) \
  X(all) X(amax) X(amin) X(any) X(argmax) X(argmin) X(argsort) X(as_strided) X(baddbmm) X(bmm) \
  X(broadcast_to) X(clone) X(cumprod) X(cumsum) X(detach) X(diag) X(diag_embed) X(diagonal) X(dot) \
  X(eq) X(flatten) X(flip) X(gather) X(ge) X(gt) X(index_select) X(isinf) X(isnan) X(le) \
  X(log_softmax) X(logical_and) X(logical_not) X(logical_or) X(logsumexp) X(lt) X(matmul) \
  X(maximum) X(mean) X(minimum) X(mm) X(movedim) X(mv) X(narrow) X(ne) X(nonzero) X(norm) X(outer) \
  X(permute) X(prod) X(repeat_interleave) X(reshape) X(roll) X(select) X(slice) X(softmax) X(std) \
  X(sum) X(t) X(unflatten) X(var) X(where)

#define WARPSMITH_METHODS(X) \
  X(contiguous) X(expand) X(expand_as) X(mT) X(new_empty) X(new_full) X(new_ones) X(new_zeros) \
  X(repeat) X(reshape_as) X(to) X(type_as) X(unfold) X(view) X(view_as)

#define WARPSMITH_IN_PLACE_METHODS(X) X(copy_) X(fill_) X(normal_) X(resize_) X(uniform_) X(zero_)

#define WARPSMITH_FUNCTIONS(X) \
  X(adaptive_avg_pool1d) X(adaptive_avg_pool2d) X(adaptive_avg_pool3d) X(addmm_out) X(arange) \
  X(avg_pool1d) X(avg_pool2d) X(avg_pool3d) X(batch_norm) X(bmm_out) X(cat) X(constant_pad_nd) \
  X(conv1d) X(conv2d) X(conv3d) X(conv_transpose1d) X(conv_transpose2d) X(conv_transpose3d) \
  X(convolution) X(dropout) X(einsum) X(elu) X(embedding) X(empty) X(empty_like) X(empty_strided) \
  X(eye) X(full) X(full_like) X(gelu) X(group_norm) X(hardsigmoid) X(hardswish) X(hardtanh) \
  X(instance_norm) X(layer_norm) X(leaky_relu) X(linear) X(linspace) X(matmul_out) X(max_pool1d) \
  X(max_pool2d) X(max_pool3d) X(mish) X(mm_out) X(ones) X(ones_like) X(pad) X(rand) X(rand_like) \
  X(randn) X(randn_like) X(relu6) X(relu_) X(scalar_tensor) X(scaled_dot_product_attention) \
  X(selu) X(silu) X(softplus) X(stack) X(tensor) X(zeros) X(zeros_like) X(_addmm_activation) \
  X(cudnn_convolution) X(cudnn_convolution_add_relu) X(cudnn_convolution_relu)

// Each of these is a function and a method that returns two tensors.
#define WARPSMITH_PAIR_OPERATORS(X) X(sort) X(std_mean) X(topk) X(var_mean)

// Each of these is a function and a method that returns a list of tensors.
#define WARPSMITH_LIST_OPERATORS(X) X(chunk) X(split) X(split_with_sizes) X(unbind)

// clang-format on

#define WARPSMITH_OPTIONAL(name) const Value& name = warpsmith_torch::kOmittedArgument
#define WARPSMITH_PARAMETERS                                                                  \
  WARPSMITH_OPTIONAL(a), WARPSMITH_OPTIONAL(b), WARPSMITH_OPTIONAL(c), WARPSMITH_OPTIONAL(d), \
      WARPSMITH_OPTIONAL(e), WARPSMITH_OPTIONAL(f), WARPSMITH_OPTIONAL(g), WARPSMITH_OPTIONAL(h)
#define WARPSMITH_ARGUMENTS &a, &b, &c, &d, &e, &f, &g, &h
