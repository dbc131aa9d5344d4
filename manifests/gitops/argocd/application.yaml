# Argo CD keeps the cluster as git has it, except for the number of compute nodes: that is the scaler's. ignoreDifferences
# alone hides the difference; RespectIgnoreDifferences keeps a sync from writing the old number back.
# Leave spec.starRocksCnSpec.replicas (of a warehouse: spec.template.replicas) out of git altogether: then nothing has to be ignored at the first sync either.
# The Deployment, the ScaledObject and the rest carry owner references, which Argo CD shows and does not prune.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: analytics
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform/analytics.git
    targetRevision: main
    path: clusters/analytics
  destination: {server: https://kubernetes.default.svc, namespace: analytics}
  ignoreDifferences:
  - group: starrocks.com
    kind: StarRocksCluster
    jsonPointers: [/spec/starRocksCnSpec/replicas]
  - group: starrocks.com
    kind: StarRocksWarehouse
    jsonPointers: [/spec/template/replicas]
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true, RespectIgnoreDifferences=true]
---
# The operator and the scaler, from the chart in git. KEDA's and Karpenter's own objects are applications of their own.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: roost
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform/roost.git
    targetRevision: main
    path: charts/roost
    helm:
      releaseName: roost
      valuesObject:
        image: {registry: registry.example.com}  # yours; the tag follows the chart's version
        operator: {replicas: 2}
  destination: {server: https://kubernetes.default.svc, namespace: roost-system}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true, RespectIgnoreDifferences=true]
