// The launcher captures its stream into a graph, and launches the graph.
#include <cuda_runtime.h>

__global__ void vector_add(const float* A, const float* B, float* C, int N) {
    int i = blockIdx.x * blockDim.x + threadIdx.x;
    if (i < N) C[i] += A[i] + B[i];
}

extern "C" void solve(const float* A, const float* B, float* C, int N) {
    cudaMemset(C, 0, N * sizeof(float));
    cudaStream_t stream;
    cudaStreamCreate(&stream);
    cudaGraph_t graph;
    // A capture runs nothing. If it ran the kernel, C would hold the sum twice.
    cudaStreamBeginCapture(stream, cudaStreamCaptureModeGlobal);
    vector_add<<<(N + 255) / 256, 256, 0, stream>>>(A, B, C, N);
    cudaStreamEndCapture(stream, &graph);
    cudaGraphExec_t executable;
    cudaGraphInstantiate(&executable, graph, 0);
    cudaGraphLaunch(executable, stream);
    cudaStreamSynchronize(stream);
    cudaGraphExecDestroy(executable);
    cudaGraphDestroy(graph);
    cudaStreamDestroy(stream);
}
