---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    roost.io/initial: "true"
  name: roostdatabases.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostDatabase, listKind: RoostDatabaseList, plural: roostdatabases, singular: roostdatabase}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Cluster, type: string, jsonPath: .spec.cluster}
    - {name: SQL name, type: string, jsonPath: .spec.name}
    - {name: State, type: string, jsonPath: '.status.conditions[0].reason'}
    schema:
      openAPIV3Schema:
        type: object
        description: A database that the operator creates.
        required: [spec]
        properties:
          spec:
            type: object
            required: [cluster, name]
            properties:
              cluster:
                type: string
                minLength: 1
                maxLength: 63
                description: A StarRocksCluster in this namespace.
                x-kubernetes-validations: [{rule: self == oldSelf, message: cluster is immutable}]
              name:
                type: string
                minLength: 1
                maxLength: 256
                x-kubernetes-validations: [{rule: self == oldSelf, message: name is immutable}]
              reclaimPolicy:
                type: string
                enum: [retain, delete]
                default: retain
                description: Whether deleting this resource drops the database and its tables.
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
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
