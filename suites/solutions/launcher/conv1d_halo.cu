// Each block stages the filter and its tiles, with their halos, in dynamic shared memory.
constexpr int kThreads = 128;

__global__ void conv(const float* signal, const float* taps, float* y, int n, int k) {
    extern __shared__ float staged[];
    float* const filter = staged + kThreads + k - 1;
    const int t = threadIdx.x;
    for (int j = t; j < k; j += kThreads) filter[j] = taps[j];
    for (int start = blockIdx.x * kThreads; start < n - k + 1; start += gridDim.x * kThreads) {
        for (int i = t; i < kThreads + k - 1; i += kThreads)
            staged[i] = start + i < n ? signal[start + i] : 0;
        __syncthreads();
        float sum = 0;
        for (int j = 0; j < k; ++j) sum += staged[t + j] * filter[j];
        if (start + t < n - k + 1) y[start + t] = sum;
        __syncthreads();
    }
}

extern "C" void solve(const float* signal, const float* taps, float* y, int n, int k) {
    conv<<<4, kThreads, (kThreads + 2 * k - 1) * sizeof(float)>>>(signal, taps, y, n, k);
}
