// One block scans the input in tiles, each with Blelloch's up-sweep and down-sweep.
constexpr int kTile = 256;

__global__ void scan(const int* x, int* y, int n) {
    __shared__ int tree[kTile];
    __shared__ int carry;
    const int t = threadIdx.x;
    if (t == 0) carry = 0;
    for (int start = 0; start < n; start += kTile) {
        const int own = start + t < n ? x[start + t] : 0;
        tree[t] = own;
        __syncthreads();
        for (int step = 1; step < kTile; step *= 2) {
            const int right = (t + 1) * 2 * step - 1;
            if (right < kTile) tree[right] += tree[right - step];
            __syncthreads();
        }
        if (t == 0) {
            const int total = tree[kTile - 1];
            tree[kTile - 1] = carry;
            carry += total;
        }
        for (int step = kTile / 2; step > 0; step /= 2) {
            const int right = (t + 1) * 2 * step - 1;
            if (right < kTile) {
                const int left = tree[right - step];
                tree[right - step] = tree[right];
                tree[right] += left;
            }
            __syncthreads();
        }
        if (start + t < n) y[start + t] = tree[t] + own;
    }
}

extern "C" void solve(const int* x, int* y, int n) { scan<<<1, kTile>>>(x, y, n); }
