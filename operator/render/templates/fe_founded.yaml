# Records that an FE has answered, so that one with an empty volume does not found a second cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "${name}-fe-founded"
  namespace: "${namespace}"
  labels: {app.kubernetes.io/component: fe, app.starrocks.ownerreference/name: "${name}"}
  ownerReferences:
    - ${owner}
data:
  persistent: "${persistent}"
