# The scaler's token and CA for KEDA. The Secret is named after their digest, so it is never updated.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: "${name}-cn-scaler"
  namespace: "${namespace}"
  labels: {app.kubernetes.io/component: autoscaler, app.starrocks.ownerreference/name: "${name}"}
  ownerReferences:
    - ${owner}
spec:
  secretTargetRef:
    - {parameter: "${scale.tokenParameter}", name: "${scale.secret}", key: token}
    - ${scale.caRef}
