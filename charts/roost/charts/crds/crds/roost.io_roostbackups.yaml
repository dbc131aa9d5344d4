---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    roost.io/initial: "true"
  name: roostbackups.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostBackup, listKind: RoostBackupList, plural: roostbackups, singular: roostbackup}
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
        description: One incremental backup of a cluster. Deleting the resource keeps the snapshot.
        required: [spec]
        properties:
          spec:
            type: object
            required: [cluster, repository]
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
              retention:
                type: object
                description: Set by a schedule with retentionDays. Snapshots of the series that are past both limits are deleted.
                required: [series, keep, days]
                properties:
                  series: {type: string, minLength: 1, maxLength: 255}
                  keep: {type: integer, minimum: 1}
                  days: {type: integer, minimum: 1, maximum: 20000}
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
              phase: {type: string, enum: [Pending, Running, Completed, Failed]}
              snapshot: {type: string}
              clusterUID: {type: string}
              completionTime: {type: string, format: date-time}
              lastFailureTime: {type: string, format: date-time}
              bytes: {type: integer, format: int64}
              uploadedBytes: {type: integer, format: int64}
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
