---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    roost.io/initial: "true"
  name: roostusers.roost.io
spec:
  group: roost.io
  scope: Namespaced
  names: {kind: RoostUser, listKind: RoostUserList, plural: roostusers, singular: roostuser}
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
        description: A user, its password and its privileges.
        required: [spec]
        properties:
          spec:
            type: object
            required: [cluster, name, passwordSecret]
            properties:
              cluster:
                type: string
                minLength: 1
                maxLength: 63
                description: A StarRocksCluster in this namespace.
                x-kubernetes-validations: [{rule: self == oldSelf, message: cluster is immutable}]
              name:
                type: string
                pattern: '^[A-Za-z0-9_.@-]{1,60}$'
                x-kubernetes-validations: [{rule: self == oldSelf, message: name is immutable}]
              reclaimPolicy:
                type: string
                enum: [retain, delete, orphan]
                default: retain
                description: Deleting this resource locks the user (retain), drops it (delete) or leaves it unchanged (orphan).
              host:
                type: string
                pattern: '^[0-9a-z.:%_]{1,58}$'
                default: '%'
                x-kubernetes-validations: [{rule: self == oldSelf, message: host is immutable}]
              passwordSecret:
                type: object
                required: [name]
                properties:
                  name: {type: string, minLength: 1, maxLength: 253}
                  key: {type: string, minLength: 1, maxLength: 253, default: password}
              roles:
                type: array
                maxItems: 256
                description: Other roles are revoked.
                items: {type: string, minLength: 1, maxLength: 64}
              grants:
                type: array
                maxItems: 1024
                description: Other privileges on these object types are revoked, except inside external catalogs.
                items:
                  type: object
                  required: [privileges, objectType]
                  properties:
                    privileges: {type: array, minItems: 1, maxItems: 32, items: {type: string, maxLength: 64}}
                    objectType:
                      type: string
                      enum: [SYSTEM, CATALOG, DATABASE, TABLE, VIEW, MATERIALIZED VIEW, RESOURCE GROUP, STORAGE VOLUME]
                    database: {type: string, minLength: 1, maxLength: 256, description: 'Of a table or view; if omitted, all databases.'}
                    name: {type: string, minLength: 1, maxLength: 256, description: 'If omitted, all objects of the type.'}
                    withGrantOption: {type: boolean}
          status:
            type: object
            default: {observedGeneration: -1} # kstatus takes a resource without a status for reconciled
            properties:
              observedGeneration: {type: integer, format: int64}
              passwordVersion: {type: string, description: Identifies the Secret's version that was last applied.}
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
