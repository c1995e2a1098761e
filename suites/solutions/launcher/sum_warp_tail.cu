// The last warp finishes a tree reduction, ordered only by __syncwarp.
__global__ void sum_kernel(const float* x, float* y, int n) {
    __shared__ float partial[128];
    const int t = threadIdx.x;
    float sum = 0;
    for (int i = blockIdx.x * 128 + t; i < n; i += gridDim.x * 128) sum += x[i];
    partial[t] = sum;
    __syncthreads();
    if (t < 64) partial[t] += partial[t + 64];
    __syncthreads();
    if (t >= 32) return;
    for (int offset = 32; offset > 0; offset /= 2) {
        const float value = partial[t] + partial[t + offset];
        __syncwarp();
        partial[t] = value;
        __syncwarp();
    }
    if (t == 0) atomicAdd(y, partial[0]);
}

extern "C" void solve(const float* x, float* y, int n) {
    cudaMemset(y, 0, sizeof(float));
    sum_kernel<<<8, 128>>>(x, y, n);
}
