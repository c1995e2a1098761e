/* warpsmith
temps:
  scores: {dtype: float32, shape: "batch, kv_heads * group, seq"}
launches:
  - kernel: decode_attention
    grid:   batch * kv_heads * group
    block:  128
    args:   q, k, v, scores, out, group, seq, head_dim
*/
// One block handles each query head. Its threads first divide the positions to compute the scores
// and their softmax, and then divide the output's elements to sum the weighted values.
__global__ void decode_attention(const __nv_bfloat16* q, const __nv_bfloat16* k,
                                 const __nv_bfloat16* v, float* scores, __nv_bfloat16* out,
                                 int group, int seq, int head_dim) {
  const int64_t head = blockIdx.x, kv_head = head / group;
  q += head * head_dim;
  k += kv_head * seq * head_dim;
  v += kv_head * seq * head_dim;
  scores += head * seq;
  out += head * head_dim;

  const float scale = rsqrtf(static_cast<float>(head_dim));
  float largest = -INFINITY;
  for (int64_t t = threadIdx.x; t < seq; t += blockDim.x) {
    float dot = 0.0f;
    for (int d = 0; d < head_dim; ++d) dot += to_float(q[d]) * to_float(k[t * head_dim + d]);
    scores[t] = dot * scale;
    largest = fmaxf(largest, scores[t]);
  }
  largest = block_reduce_max(largest);

  float sum = 0.0f;
  for (int t = threadIdx.x; t < seq; t += blockDim.x) {
    scores[t] = expf(scores[t] - largest);
    sum += scores[t];
  }
  sum = block_reduce_sum(sum);
  __syncthreads();  // Every thread reads all the scores from here on.

  for (int d = threadIdx.x; d < head_dim; d += blockDim.x) {
    float weighted = 0.0f;
    for (int64_t t = 0; t < seq; ++t) weighted += scores[t] * to_float(v[t * head_dim + d]);
    out[d] = from_float<__nv_bfloat16>(weighted / sum);
  }
}
