/* warpsmith
let:
  q_pairs: batch * seq * q_heads * pairs
  k_pairs: batch * seq * k_heads * pairs
launches:
  - kernel: rope
    grid:   ceil_div(q_pairs, 256)
    block:  256
    args:   q, cos_table, sin_table, q_out, q_pairs, seq, q_heads, pairs
  - kernel: rope
    grid:   ceil_div(k_pairs, 256)
    block:  256
    args:   k, cos_table, sin_table, k_out, k_pairs, seq, k_heads, pairs
*/
// One thread rotates each pair. The first launch handles the queries and the second the keys.
__global__ void rope(const __nv_bfloat16* x, const __nv_bfloat16* cos_table,
                     const __nv_bfloat16* sin_table, __nv_bfloat16* y, int64_t n, int seq,
                     int heads, int pairs) {
  const int64_t i = static_cast<int64_t>(blockIdx.x) * blockDim.x + threadIdx.x;
  if (i >= n) return;
  const int pair = i % pairs;
  const int64_t head = i / pairs, position = head / heads % seq;
  const float c = to_float(cos_table[position * pairs + pair]);
  const float s = to_float(sin_table[position * pairs + pair]);

  const int64_t at = head * 2 * pairs + pair;
  const float first = to_float(x[at]), second = to_float(x[at + pairs]);
  y[at] = from_float<__nv_bfloat16>(first * c - second * s);
  y[at + pairs] = from_float<__nv_bfloat16>(second * c + first * s);
}
