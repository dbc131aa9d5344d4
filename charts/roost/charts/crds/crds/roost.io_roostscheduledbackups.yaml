---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    roost.io/initial: "true"
  name: roostscheduledbackups.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostScheduledBackup, listKind: RoostScheduledBackupList, plural: roostscheduledbackups, singular: roostscheduledbackup}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Cluster, type: string, jsonPath: .spec.cluster}
    - {name: State, type: string, jsonPath: '.status.conditions[0].reason'}
    - {name: Schedule, type: string, jsonPath: .spec.schedule}
    - {name: Last success, type: date, jsonPath: .status.lastSuccessTime}
    - {name: Recovery point, type: date, jsonPath: .status.continuous.latest}
    schema:
      openAPIV3Schema:
        type: object
        description: Creates RoostBackups on a schedule and deletes old ones with their snapshots.
        required: [spec]
        x-kubernetes-validations:
        - {rule: size(self.metadata.name) <= 63, message: the name is used as a label value and may have at most 63 characters}
        properties:
          spec:
            type: object
            required: [cluster, repository, schedule]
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
              schedule: {type: string, maxLength: 256, description: Five cron fields in UTC.}
              keep: {type: integer, minimum: 1, default: 7, description: The number of completed backups to retain.}
              retentionDays:
                type: integer
                minimum: 1
                maximum: 20000
                description: Backups are retained this long even beyond keep. Also the range of a continuous backup, which is otherwise 7 days.
              continuous: {type: boolean, description: Also writes a recovery point every 15 seconds.}
              immediate: {type: boolean, description: Takes the first backup at once.}
              suspend: {type: boolean}
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
              continuous:
                type: object
                description: The range that a RoostRestore's pointInTime can name, and the cause of a failure.
                properties:
                  source: {type: string}
                  earliest: {type: string, format: date-time}
                  latest: {type: string, format: date-time}
                  reason: {type: string}
                  message: {type: string}
              lastSnapshot: {type: string}
              lastSuccessTime: {type: string, format: date-time}
              lastScheduleTime: {type: string, format: date-time}
              nextScheduleTime: {type: string, format: date-time}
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
