# Flux: the chart as a HelmRelease, the cluster as a Kustomization. Flux applies on the server side and owns only the
# fields that git names: a StarRocksCluster without spec.starRocksCnSpec.replicas (and a StarRocksWarehouse without
# spec.template.replicas) leaves the number to the scaler, and nothing has to be ignored. A HelmRelease corrects drift only where driftDetection says so.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: platform
  namespace: flux-system
spec:
  interval: 1m
  url: https://git.example.com/platform/roost.git
  ref: {branch: main}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: roost
  namespace: flux-system
spec:
  interval: 10m
  releaseName: roost
  targetNamespace: roost-system
  # The CRDs are templates. For a first installation with cluster.enabled, set crds.preinstall and replace both Skip with CreateReplace.
  install: {createNamespace: true, crds: Skip}
  upgrade: {crds: Skip}
  chart:
    spec:
      chart: charts/roost
      sourceRef: {kind: GitRepository, name: platform}
  driftDetection:
    mode: enabled
    # The chart's optional cluster (cluster.enabled): the number of compute nodes is the scaler's.
    ignore:
    - paths: [/spec/starRocksCnSpec/replicas]
      target: {kind: StarRocksCluster}
  values:
    image: {registry: registry.example.com}  # yours; the tag follows the chart's version
    operator: {replicas: 2}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: analytics
  namespace: flux-system
spec:
  interval: 10m
  retryInterval: 30s  # the first attempts fail until the HelmRelease has installed the CRDs
  sourceRef: {kind: GitRepository, name: platform}
  path: ./clusters/analytics
  prune: true
  wait: true
  timeout: 10m
