---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    roost.io/initial: "true"
  name: roostrestores.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostRestore, listKind: RoostRestoreList, plural: roostrestores, singular: roostrestore}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Cluster, type: string, jsonPath: .spec.cluster}
    - {name: State, type: string, jsonPath: '.status.conditions[0].reason'}
    - {name: Snapshot, type: string, jsonPath: .status.snapshot}
    - {name: Completed, type: date, jsonPath: .status.completionTime}
    schema:
      openAPIV3Schema:
        type: object
        description: Fills a new cluster from a snapshot or a recovery point, once.
        required: [spec]
        properties:
          spec:
            type: object
            required: [cluster, repository]
            x-kubernetes-validations:
            - {rule: has(self.snapshot) != has(self.pointInTime), message: specify either snapshot or pointInTime}
            - {rule: has(self.pointInTime) || !has(self.source), message: source requires pointInTime}
            properties:
              cluster: {type: string, minLength: 1, maxLength: 63, description: A StarRocksCluster in this namespace.}
              repository:
                type: object
                description: With only a location, the endpoint and credentials are those of the cluster's object storage.
                required: [location]
                properties:
                  location: {type: string, pattern: '^s3a?://[^/]+/.+', maxLength: 1024}
                  region: {type: string, maxLength: 64}
                  endpoint: {type: string, maxLength: 1024}
                  credentialsSecret: {type: string, maxLength: 253, description: A Secret with access_key and secret_key.}
              snapshot: {type: string, minLength: 1, maxLength: 255, description: status.snapshot of a RoostBackup.}
              pointInTime: {type: string, minLength: 1, maxLength: 64, description: 'An RFC 3339 time, or latest.'}
              source: {type: string, minLength: 1, maxLength: 64, description: Selects among several clusters that wrote to the repository.}
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
              phase: {type: string, enum: [Pending, Running, Completed, Failed]}
              snapshot: {type: string}
              source: {type: string}
              request: {type: string, description: Identifies what the spec asked for when the restore completed.}
              recoveryPoint: {type: string, format: date-time}
              clusterUID: {type: string}
              completionTime: {type: string, format: date-time}
              lastFailureTime: {type: string, format: date-time}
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
