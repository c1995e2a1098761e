self-hosted-runner:
  labels: [gpu, release]
