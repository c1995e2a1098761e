/* warpsmith
temps:
  first: {dtype: float32, shape: "4, n, 8"}
launches:
  - {op: scaled_dot_product_attention, args: "q, q, q", out: first, is_causal: 1}
  - {op: scaled_dot_product_attention, args: "first, kv, kv, bias", out: y, scale: 0.25, enable_gqa: 1}
*/
