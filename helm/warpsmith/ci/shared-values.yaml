# A lab shares this cluster, and it outlives a node.
ipv6: true
keys: {tenants: [vision, speech]}
redis: {address: "sentinel:main@sentinel-0:26379,sentinel-1:26379", passwordSecret: redis}
objectStore: {url: s3://kernels/cluster-a, endpoint: "http://seaweedfs:8333", credentialsSecret: storage}
coordinator:
  replicas: 2
  database: {address: postgresql://warpsmith@database/warpsmith, passwordSecret: database, caSecret: database-ca, keepMb: 2000000}
gateway:
  oidc:
    issuer: https://kubernetes.default.svc.cluster.local
    audience: warpsmith
    serviceAccounts: true
    rules: ["submitter sub=* tenant=$/kubernetes.io/namespace"]
  ingress: {host: lab.example.com, path: /warpsmith}
workerPools:
  host: {autoscale: {min: 1, max: 4, jobs: 16}}
