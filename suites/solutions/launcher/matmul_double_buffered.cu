// Two buffers let one barrier per tile suffice.
constexpr int kTile = 16;

__global__ void matmul(const float* a, const float* b, float* c, int m, int k, int n) {
    __shared__ float left[2][kTile][kTile], right[2][kTile][kTile];
    const int tx = threadIdx.x, ty = threadIdx.y;
    const int row = blockIdx.y * kTile + ty, col = blockIdx.x * kTile + tx;
    const auto load = [&](int tile) {
        const int start = tile * kTile;
        left[tile % 2][ty][tx] = row < m && start + tx < k ? a[row * k + start + tx] : 0;
        right[tile % 2][ty][tx] = col < n && start + ty < k ? b[(start + ty) * n + col] : 0;
    };
    load(0);
    __syncthreads();
    float sum = 0;
    for (int tile = 0; tile * kTile < k; ++tile) {
        load(tile + 1);
        for (int i = 0; i < kTile; ++i) sum += left[tile % 2][ty][i] * right[tile % 2][i][tx];
        __syncthreads();
    }
    if (row < m && col < n) c[row * n + col] = sum;
}

extern "C" void solve(const float* a, const float* b, float* c, int m, int k, int n) {
    const dim3 grid((n + kTile - 1) / kTile, (m + kTile - 1) / kTile);
    matmul<<<grid, dim3(kTile, kTile)>>>(a, b, c, m, k, n);
}
