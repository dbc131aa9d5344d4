apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: roostbackendpools.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostBackendPool, listKind: RoostBackendPoolList, plural: roostbackendpools, singular: roostbackendpool}
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
      scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.selector}
    additionalPrinterColumns:
    - {name: Cluster, type: string, jsonPath: .spec.cluster}
    - {name: Replicas, type: integer, jsonPath: .spec.replicas}
    - {name: State, type: string, jsonPath: '.status.conditions[0].reason'}
    schema:
      openAPIV3Schema:
        type: object
        description: The target for a ScaledObject or HPA that scales a cluster's BEs. The operator decommissions each BE that leaves.
        required: [spec]
        properties:
          spec:
            type: object
            required: [cluster]
            properties:
              cluster: {type: string, minLength: 1, maxLength: 63, description: A StarRocksCluster in this namespace.}
              replicas:
                type: integer
                format: int32
                minimum: 0
                maximum: 1000
                default: 1
                description: The autoscaler sets this. The cluster's starRocksBeSpec.replicas is the minimum.
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
              replicas: {type: integer, format: int32}
              selector: {type: string}
              conditions:
                type: array
                items:
                  type: object
                  properties:
                    type: {type: string}
                    status: {type: string}
                    reason: {type: string}
                    message: {type: string}
                    lastTransitionTime: {type: string, format: date-time}
