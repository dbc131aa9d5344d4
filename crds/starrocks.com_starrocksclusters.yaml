apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: starrocksclusters.starrocks.com
spec:
  group: starrocks.com
  names:
    kind: StarRocksCluster
    listKind: StarRocksClusterList
    plural: starrocksclusters
    shortNames:
    - src
    singular: starrockscluster
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: '.status.conditions[?(@.type=="Ready")].status'
    - name: Reason
      type: string
      jsonPath: .status.summary.reason
    - name: FE
      type: string
      jsonPath: .status.summary.fe
    - name: BE
      type: string
      jsonPath: .status.summary.be
    - name: CN
      type: string
      jsonPath: .status.summary.cn
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Phase
      type: string
      jsonPath: .status.phase
      priority: 1
    - name: FeStatus
      type: string
      jsonPath: .status.starRocksFeStatus.phase
      priority: 1
    - name: BeStatus
      type: string
      jsonPath: .status.starRocksBeStatus.phase
      priority: 1
    - name: CnStatus
      type: string
      jsonPath: .status.starRocksCnStatus.phase
      priority: 1
    - name: FeProxyStatus
      type: string
      jsonPath: .status.starRocksFeProxyStatus.phase
      priority: 1
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.starRocksCnSpec.replicas
        statusReplicasPath: .status.starRocksCnStatus.replicas
        labelSelectorPath: .status.starRocksCnStatus.selector
    schema:
      openAPIV3Schema:
        type: object
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            properties:
              disasterRecovery:
                type: object
                properties:
                  enabled:
                    type: boolean
                  generation:
                    type: integer
                    format: int64
              serviceAccount:
                type: string
              starRocksBeSpec:
                type: object
                properties:
                  affinity:
                    type: object
                    properties:
                      nodeAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - preference
                              - weight
                              properties:
                                preference:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: object
                            x-kubernetes-map-type: atomic
                            required:
                            - nodeSelectorTerms
                            properties:
                              nodeSelectorTerms:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                      podAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                      podAntiAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
                  args:
                    type: array
                    items:
                      type: string
                  beEnvVars:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                        valueFrom:
                          type: object
                          properties:
                            configMapKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                            fieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                apiVersion:
                                  type: string
                                fieldPath:
                                  type: string
                              required:
                              - fieldPath
                            resourceFieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                containerName:
                                  type: string
                                divisor:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                resource:
                                  type: string
                              required:
                              - resource
                            secretKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                  capabilities:
                    type: object
                    properties:
                      add:
                        type: array
                        items:
                          type: string
                      drop:
                        type: array
                        items:
                          type: string
                  claims:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                  command:
                    type: array
                    items:
                      type: string
                  configMapInfo:
                    type: object
                    properties:
                      configMapName:
                        type: string
                      resolveKey:
                        type: string
                  configMaps:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  hostAliases:
                    type: array
                    items:
                      type: object
                      properties:
                        hostnames:
                          type: array
                          items:
                            type: string
                        ip:
                          type: string
                  image:
                    type: string
                  imagePullPolicy:
                    type: string
                  imagePullSecrets:
                    type: array
                    items:
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                  initContainers:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  lifecycle:
                    type: object
                    properties:
                      postStart:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                      preStop:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                  limits:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  livenessProbeFailureSeconds:
                    type: integer
                    format: int32
                  minReadySeconds:
                    type: integer
                    format: int32
                  nodeSelector:
                    type: object
                    additionalProperties:
                      type: string
                  persistentVolumeClaimRetentionPolicy:
                    type: object
                    properties:
                      whenDeleted:
                        type: string
                      whenScaled:
                        type: string
                  podLabels:
                    type: object
                    additionalProperties:
                      type: string
                  podManagementPolicy:
                    type: string
                  readOnlyRootFilesystem:
                    type: boolean
                  readinessProbeFailureSeconds:
                    type: integer
                    format: int32
                  replicas:
                    type: integer
                    default: 1
                    format: int32
                    minimum: 0
                  requests:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  runAsNonRoot:
                    type: boolean
                  schedulerName:
                    type: string
                  secrets:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  service:
                    type: object
                    properties:
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerIP:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      ports:
                        type: array
                        items:
                          type: object
                          properties:
                            containerPort:
                              type: integer
                              format: int32
                            name:
                              type: string
                            nodePort:
                              type: integer
                              format: int32
                            port:
                              type: integer
                              format: int32
                      type:
                        type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                        description: 'Roost: of a NodePort or LoadBalancer Service.'
                      loadBalancerClass:
                        type: string
                        description: 'Roost: who provides the load balancer.'
                  serviceAccount:
                    type: string
                  shareProcessNamespace:
                    type: boolean
                  sidecars:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  startupProbeFailureSeconds:
                    type: integer
                    format: int32
                  storageVolumes:
                    type: array
                    items:
                      type: object
                      properties:
                        csi:
                          type: object
                          required: [driver]
                          properties:
                            driver: {type: string}
                            fsType: {type: string}
                            nodePublishSecretRef: {type: object, properties: {name: {type: string}}}
                            readOnly: {type: boolean}
                            volumeAttributes: {type: object, additionalProperties: {type: string}}
                        readOnly:
                          type: boolean
                        hostPath:
                          type: object
                          required:
                          - path
                          properties:
                            path:
                              type: string
                            type:
                              type: string
                        mountPath:
                          type: string
                        name:
                          type: string
                          pattern: '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'
                          maxLength: 63
                        storageClassName:
                          type: string
                          maxLength: 253
                        storageSize:
                          type: string
                          pattern: ^(0|[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|Ei))$
                          maxLength: 32
                        subPath:
                          type: string
                      required:
                      - mountPath
                      - name
                    maxItems: 64
                  sysctls:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      - value
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                  terminationGracePeriodSeconds:
                    type: integer
                    format: int64
                  tolerations:
                    type: array
                    items:
                      type: object
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                          format: int64
                        value:
                          type: string
                  topologySpreadConstraints:
                    type: array
                    items:
                      type: object
                      properties:
                        labelSelector:
                          type: object
                          x-kubernetes-map-type: atomic
                          properties:
                            matchExpressions:
                              type: array
                              items:
                                type: object
                                required:
                                - key
                                - operator
                                properties:
                                  key:
                                    type: string
                                  operator:
                                    type: string
                                  values:
                                    type: array
                                    items:
                                      type: string
                            matchLabels:
                              type: object
                              additionalProperties:
                                type: string
                        matchLabelKeys:
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                        maxSkew:
                          type: integer
                          format: int32
                        minDomains:
                          type: integer
                          format: int32
                        nodeAffinityPolicy:
                          type: string
                        nodeTaintsPolicy:
                          type: string
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  updateStrategy:
                    type: object
                    properties:
                      rollingUpdate:
                        type: object
                        properties:
                          maxUnavailable:
                            anyOf:
                            - type: integer
                            - type: string
                            x-kubernetes-int-or-string: true
                          partition:
                            type: integer
                            format: int32
                      type:
                        type: string
                  configRestartPolicy:
                    type: string
                    enum:
                    - OnChange
                    - Never
                    description: 'Roost: whether an edit of the configuration restarts these pods, one by one. Left out: Never, as upstream, and
                      OnChange for Roost''s own image.'
                  seccompProfile:
                    type: object
                    description: 'Roost: of the pod''s securityContext.'
                    required:
                    - type
                    properties:
                      type:
                        type: string
                        enum:
                        - RuntimeDefault
                        - Unconfined
                        - Localhost
                      localhostProfile:
                        type: string
                  podDisruptionBudget:
                    type: object
                    description: 'Roost: how many of these pods an eviction (a drain, Karpenter) may take at once. Left out: what the role can bear.'
                    x-kubernetes-validations:
                    - rule: '!(has(self.disabled) && self.disabled && has(self.maxUnavailable))'
                      message: 'podDisruptionBudget: disabled and maxUnavailable contradict each other, keep one'
                    properties:
                      disabled:
                        type: boolean
                        description: true leaves the budget to you; two budgets over one pod make every eviction fail.
                      maxUnavailable:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^([1-9][0-9]?|100)%$
                  roostAutoscaling:
                    type: object
                    description: 'Roost: backends are added when queries wait for them, and never taken away. replicas is the least.'
                    required:
                    - maxReplicas
                    properties:
                      enabled:
                        type: boolean
                        default: true
                        description: false leaves replicas to the field of that name alone; backends that were added then leave.
                      maxReplicas:
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 1000
                      slotsPerNode:
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 1024
                        description: Queries that one backend runs side by side.
                      waitTargetSeconds:
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 3600
                        description: How long a query may wait in the queue before backends are added.
                      queryQueue:
                        type: boolean
                        description: 'Roost: with StarRocks'' images, whether the FE''s query queue, which is off by default, is switched on. Left out: true.'
                  decommission:
                    type: object
                    description: 'Roost: how a BE that leaves is emptied first.'
                    properties:
                      timeoutSeconds:
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 2592000
                        description: After so long the status says Degraded; the tablets go on moving. 0 or left out never says so.
                      allowBelowReplication:
                        type: boolean
                        description: true lets the number of BEs fall below the replication_num in use; tables then keep fewer copies.
                  priorityClassName:
                    type: string
                    description: 'Roost: of the pods.'
              starRocksCnSpec:
                type: object
                properties:
                  affinity:
                    type: object
                    properties:
                      nodeAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - preference
                              - weight
                              properties:
                                preference:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: object
                            x-kubernetes-map-type: atomic
                            required:
                            - nodeSelectorTerms
                            properties:
                              nodeSelectorTerms:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                      podAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                      podAntiAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
                  args:
                    type: array
                    items:
                      type: string
                  autoScalingPolicy:
                    type: object
                    properties:
                      hpaPolicy:
                        type: object
                        properties:
                          behavior:
                            type: object
                            properties:
                              scaleDown:
                                type: object
                                properties:
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      required:
                                      - periodSeconds
                                      - type
                                      - value
                                      properties:
                                        periodSeconds:
                                          type: integer
                                          format: int32
                                        type:
                                          type: string
                                        value:
                                          type: integer
                                          format: int32
                                  selectPolicy:
                                    type: string
                                  stabilizationWindowSeconds:
                                    type: integer
                                    format: int32
                              scaleUp:
                                type: object
                                properties:
                                  policies:
                                    type: array
                                    items:
                                      type: object
                                      required:
                                      - periodSeconds
                                      - type
                                      - value
                                      properties:
                                        periodSeconds:
                                          type: integer
                                          format: int32
                                        type:
                                          type: string
                                        value:
                                          type: integer
                                          format: int32
                                  selectPolicy:
                                    type: string
                                  stabilizationWindowSeconds:
                                    type: integer
                                    format: int32
                          metrics:
                            type: array
                            items:
                              type: object
                              properties:
                                containerResource:
                                  type: object
                                  required:
                                  - container
                                  - name
                                  - target
                                  properties:
                                    container:
                                      type: string
                                    name:
                                      type: string
                                    target:
                                      type: object
                                      properties:
                                        averageUtilization:
                                          type: integer
                                          format: int32
                                        averageValue:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        type:
                                          type: string
                                        value:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      required:
                                      - type
                                external:
                                  type: object
                                  required:
                                  - metric
                                  - target
                                  properties:
                                    metric:
                                      type: object
                                      required:
                                      - name
                                      properties:
                                        name:
                                          type: string
                                        selector:
                                          type: object
                                          x-kubernetes-map-type: atomic
                                          properties:
                                            matchExpressions:
                                              type: array
                                              items:
                                                type: object
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    type: array
                                                    items:
                                                      type: string
                                            matchLabels:
                                              type: object
                                              additionalProperties:
                                                type: string
                                    target:
                                      type: object
                                      properties:
                                        averageUtilization:
                                          type: integer
                                          format: int32
                                        averageValue:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        type:
                                          type: string
                                        value:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      required:
                                      - type
                                object:
                                  type: object
                                  required:
                                  - describedObject
                                  - metric
                                  - target
                                  properties:
                                    describedObject:
                                      type: object
                                      properties:
                                        apiVersion:
                                          type: string
                                        kind:
                                          type: string
                                        name:
                                          type: string
                                      required:
                                      - kind
                                      - name
                                    metric:
                                      type: object
                                      required:
                                      - name
                                      properties:
                                        name:
                                          type: string
                                        selector:
                                          type: object
                                          x-kubernetes-map-type: atomic
                                          properties:
                                            matchExpressions:
                                              type: array
                                              items:
                                                type: object
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    type: array
                                                    items:
                                                      type: string
                                            matchLabels:
                                              type: object
                                              additionalProperties:
                                                type: string
                                    target:
                                      type: object
                                      properties:
                                        averageUtilization:
                                          type: integer
                                          format: int32
                                        averageValue:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        type:
                                          type: string
                                        value:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      required:
                                      - type
                                pods:
                                  type: object
                                  required:
                                  - metric
                                  - target
                                  properties:
                                    metric:
                                      type: object
                                      required:
                                      - name
                                      properties:
                                        name:
                                          type: string
                                        selector:
                                          type: object
                                          x-kubernetes-map-type: atomic
                                          properties:
                                            matchExpressions:
                                              type: array
                                              items:
                                                type: object
                                                required:
                                                - key
                                                - operator
                                                properties:
                                                  key:
                                                    type: string
                                                  operator:
                                                    type: string
                                                  values:
                                                    type: array
                                                    items:
                                                      type: string
                                            matchLabels:
                                              type: object
                                              additionalProperties:
                                                type: string
                                    target:
                                      type: object
                                      properties:
                                        averageUtilization:
                                          type: integer
                                          format: int32
                                        averageValue:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        type:
                                          type: string
                                        value:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      required:
                                      - type
                                resource:
                                  type: object
                                  required:
                                  - name
                                  - target
                                  properties:
                                    name:
                                      type: string
                                    target:
                                      type: object
                                      properties:
                                        averageUtilization:
                                          type: integer
                                          format: int32
                                        averageValue:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        type:
                                          type: string
                                        value:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          x-kubernetes-int-or-string: true
                                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      required:
                                      - type
                                type:
                                  type: string
                              required:
                              - type
                      maxReplicas:
                        type: integer
                        format: int32
                      minReplicas:
                        type: integer
                        format: int32
                      version:
                        type: string
                    required:
                    - maxReplicas
                    x-kubernetes-validations:
                    - rule: '!has(self.minReplicas) || self.minReplicas <= self.maxReplicas'
                      message: 'autoScalingPolicy: minReplicas must not be above maxReplicas'
                  capabilities:
                    type: object
                    properties:
                      add:
                        type: array
                        items:
                          type: string
                      drop:
                        type: array
                        items:
                          type: string
                  claims:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                  cnEnvVars:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                        valueFrom:
                          type: object
                          properties:
                            configMapKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                            fieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                apiVersion:
                                  type: string
                                fieldPath:
                                  type: string
                              required:
                              - fieldPath
                            resourceFieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                containerName:
                                  type: string
                                divisor:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                resource:
                                  type: string
                              required:
                              - resource
                            secretKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                    maxItems: 512
                    x-kubernetes-validations:
                    - rule: '!self.exists(e, e.name == ''HOST_TYPE'' && has(e.value) && e.value == ''FQDN'')'
                      message: 'HOST_TYPE=FQDN cannot work here: compute nodes are pods of a Deployment, which have no DNS name of their own; leave HOST_TYPE
                        out (the operator sets IP)'
                  command:
                    type: array
                    items:
                      type: string
                  configMapInfo:
                    type: object
                    properties:
                      configMapName:
                        type: string
                      resolveKey:
                        type: string
                  configMaps:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  hostAliases:
                    type: array
                    items:
                      type: object
                      properties:
                        hostnames:
                          type: array
                          items:
                            type: string
                        ip:
                          type: string
                  image:
                    type: string
                  imagePullPolicy:
                    type: string
                  imagePullSecrets:
                    type: array
                    items:
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                  initContainers:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  lifecycle:
                    type: object
                    properties:
                      postStart:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                      preStop:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                  limits:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  livenessProbeFailureSeconds:
                    type: integer
                    format: int32
                  minReadySeconds:
                    type: integer
                    format: int32
                  nodeSelector:
                    type: object
                    additionalProperties:
                      type: string
                  persistentVolumeClaimRetentionPolicy:
                    type: object
                    properties:
                      whenDeleted:
                        type: string
                      whenScaled:
                        type: string
                  podLabels:
                    type: object
                    additionalProperties:
                      type: string
                  podManagementPolicy:
                    type: string
                  readOnlyRootFilesystem:
                    type: boolean
                  readinessProbeFailureSeconds:
                    type: integer
                    format: int32
                  replicas:
                    type: integer
                    default: 1
                    format: int32
                    minimum: 0
                  requests:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  runAsNonRoot:
                    type: boolean
                  schedulerName:
                    type: string
                  secrets:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  service:
                    type: object
                    properties:
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerIP:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      ports:
                        type: array
                        items:
                          type: object
                          properties:
                            containerPort:
                              type: integer
                              format: int32
                            name:
                              type: string
                            nodePort:
                              type: integer
                              format: int32
                            port:
                              type: integer
                              format: int32
                      type:
                        type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                        description: 'Roost: of a NodePort or LoadBalancer Service.'
                      loadBalancerClass:
                        type: string
                        description: 'Roost: who provides the load balancer.'
                  serviceAccount:
                    type: string
                  shareProcessNamespace:
                    type: boolean
                  sidecars:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  startupProbeFailureSeconds:
                    type: integer
                    format: int32
                  storageVolumes:
                    type: array
                    items:
                      type: object
                      properties:
                        csi:
                          type: object
                          required: [driver]
                          properties:
                            driver: {type: string}
                            fsType: {type: string}
                            nodePublishSecretRef: {type: object, properties: {name: {type: string}}}
                            readOnly: {type: boolean}
                            volumeAttributes: {type: object, additionalProperties: {type: string}}
                        readOnly:
                          type: boolean
                        hostPath:
                          type: object
                          required:
                          - path
                          properties:
                            path:
                              type: string
                            type:
                              type: string
                        mountPath:
                          type: string
                        name:
                          type: string
                          pattern: '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'
                        storageClassName:
                          type: string
                        storageSize:
                          type: string
                          pattern: ^(0|[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|Ei))$
                        subPath:
                          type: string
                      required:
                      - mountPath
                      - name
                  sysctls:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      - value
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                  terminationGracePeriodSeconds:
                    type: integer
                    format: int64
                  tolerations:
                    type: array
                    items:
                      type: object
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                          format: int64
                        value:
                          type: string
                  topologySpreadConstraints:
                    type: array
                    items:
                      type: object
                      properties:
                        labelSelector:
                          type: object
                          x-kubernetes-map-type: atomic
                          properties:
                            matchExpressions:
                              type: array
                              items:
                                type: object
                                required:
                                - key
                                - operator
                                properties:
                                  key:
                                    type: string
                                  operator:
                                    type: string
                                  values:
                                    type: array
                                    items:
                                      type: string
                            matchLabels:
                              type: object
                              additionalProperties:
                                type: string
                        matchLabelKeys:
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                        maxSkew:
                          type: integer
                          format: int32
                        minDomains:
                          type: integer
                          format: int32
                        nodeAffinityPolicy:
                          type: string
                        nodeTaintsPolicy:
                          type: string
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  updateStrategy:
                    type: object
                    properties:
                      rollingUpdate:
                        type: object
                        properties:
                          maxUnavailable:
                            anyOf:
                            - type: integer
                            - type: string
                            x-kubernetes-int-or-string: true
                          partition:
                            type: integer
                            format: int32
                      type:
                        type: string
                  roostAutoscaling:
                    type: object
                    description: 'Roost: replicas follow the depth of the FE''s queue; roost-scaler calculates the count, and KEDA or the operator sets it.'
                    required:
                    - maxReplicas
                    x-kubernetes-validations:
                    - rule: '!has(self.minReplicas) || self.minReplicas <= self.maxReplicas'
                      message: minReplicas must not be above maxReplicas
                    - rule: '!has(self.gracefulExitSeconds) || has(self.hostCpus)'
                      message: gracefulExitSeconds needs hostCpus, because StarRocks reports a CN's CPU use relative to its host
                    properties:
                      enabled:
                        type: boolean
                        default: true
                        description: false keeps the settings and leaves the replicas alone.
                      minReplicas:
                        type: integer
                        format: int32
                        minimum: 0
                        default: 0
                      maxReplicas:
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 1000
                      slotsPerNode:
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 1024
                        description: Queries that one compute node runs side by side.
                      forecast:
                        type: object
                        description: Starts CNs before the load that earlier days predict, or that a close declares.
                        properties:
                          enabled:
                            type: boolean
                            description: false turns off all forecasts and declared closes. The default is true.
                          learn:
                            type: boolean
                            description: false leaves only the declared closes. The default is true.
                          timeZone:
                            type: string
                            minLength: 1
                            maxLength: 64
                            description: Such as Europe/Berlin or +08:00. The default is the FE's TZ variable, or else UTC.
                            x-kubernetes-validations:
                            - rule: self != 'Local' && timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0
                              message: must be a time zone such as Europe/Berlin or +08:00
                          workingDays:
                            type: array
                            description: The default is Monday to Friday.
                            minItems: 1
                            maxItems: 7
                            x-kubernetes-list-type: set
                            items:
                              type: string
                              enum:
                              - Mon
                              - Tue
                              - Wed
                              - Thu
                              - Fri
                              - Sat
                              - Sun
                          holidays:
                            type: array
                            description: Dates that are no working days, as YYYY-MM-DD, or as MM-DD for every year.
                            maxItems: 400
                            items:
                              type: string
                              maxLength: 10
                              pattern: ^([1-9][0-9]{3}-)?((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-9])|(0[13-9]|1[0-2])-30|(0[13578]|1[02])-31)$
                          closes:
                            type: array
                            description: Periods in which at least so many CNs run, up to maxReplicas.
                            maxItems: 16
                            items:
                              type: object
                              required:
                              - from
                              - replicas
                              properties:
                                firstWorkingDay:
                                  type: integer
                                  format: int32
                                  minimum: -31
                                  maximum: 31
                                  description: 1 is the month's first working day, and -1 its last.
                                lastWorkingDay:
                                  type: integer
                                  format: int32
                                  minimum: -31
                                  maximum: 31
                                  description: Inclusive. After a negative firstWorkingDay, a positive one is in the next month.
                                months:
                                  type: array
                                  description: The months in which the close begins. The default is every month.
                                  minItems: 1
                                  maxItems: 12
                                  x-kubernetes-list-type: set
                                  items:
                                    type: integer
                                    format: int32
                                    minimum: 1
                                    maximum: 12
                                dates:
                                  type: array
                                  description: The days of the close, instead of working days, as YYYY-MM-DD, or as MM-DD for every year.
                                  minItems: 1
                                  maxItems: 400
                                  items:
                                    type: string
                                    maxLength: 10
                                    pattern: ^([1-9][0-9]{3}-)?((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-9])|(0[13-9]|1[0-2])-30|(0[13578]|1[02])-31)$
                                timeZone:
                                  type: string
                                  minLength: 1
                                  maxLength: 64
                                  description: Of this close's days and times. The default is the forecast's.
                                  x-kubernetes-validations:
                                  - rule: self != 'Local' && timestamp('2000-01-01T00:00:00Z').getHours(self) >= 0
                                    message: must be a time zone such as Europe/Berlin or +08:00
                                from:
                                  type: string
                                  maxLength: 5
                                  pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                                  description: HH:MM, at which the CNs are to be ready on each of these days.
                                until:
                                  type: string
                                  maxLength: 5
                                  pattern: ^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$
                                  description: HH:MM, on the next day unless it is after from. The default is ten hours after from.
                                replicas:
                                  type: integer
                                  format: int32
                                  minimum: 1
                                  maximum: 1000
                              x-kubernetes-validations:
                              - rule: 'has(self.dates) ? !has(self.firstWorkingDay) && !has(self.lastWorkingDay) && !has(self.months) : has(self.firstWorkingDay) && has(self.lastWorkingDay)'
                                message: a close needs either dates, or firstWorkingDay and lastWorkingDay with optional months
                              - rule: '!has(self.firstWorkingDay) || !has(self.lastWorkingDay) || (self.firstWorkingDay != 0 && self.lastWorkingDay != 0)'
                                message: firstWorkingDay and lastWorkingDay cannot be 0; the first working day is 1, and the last is -1
                              - rule: '!has(self.firstWorkingDay) || !has(self.lastWorkingDay) || self.firstWorkingDay <= self.lastWorkingDay || (self.firstWorkingDay > 0 && self.lastWorkingDay < 0)'
                                message: lastWorkingDay must be firstWorkingDay or later
                      targetUtilization:
                        description: The percentage of the CNs' CPUs and slots that the load is to use. The default is 70 to 90, lower for long queries.
                        type: integer
                        format: int32
                        minimum: 10
                        maximum: 95
                      maxReplicasWithoutQueue:
                        description: CPU work alone raises the count no higher than this. With 0 it adds no CN.
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 1000
                      hostCpus:
                        description: With StarRocks' images, the CPUs of a CN's machine, to which its reported CPU use is relative.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 4096
                      gracefulExitSeconds:
                        description: With StarRocks' images, the time that a stopping CN gives its queries. Busy CNs are then removed too.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 86400
                      headroom:
                        description: Free slots to keep, in square roots of the busy slots.
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 5
                      waitTargetSeconds:
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 3600
                        description: How long a query may wait in the queue before nodes are added.
                      queryQueue:
                        type: boolean
                        description: 'Roost: with StarRocks'' images, whether the FE''s query queue, which is off by default, is switched on. Left out: true.'
                      scaleInWindowSeconds:
                        type: integer
                        format: int32
                        minimum: 0
                        maximum: 86400
                        description: Replicas never fall below the highest need of this window.
                      keda:
                        type: object
                        description: 'Roost: of the ScaledObject that the operator makes where KEDA is installed.'
                        properties:
                          enabled:
                            type: boolean
                            default: true
                            description: false creates no ScaledObject. The operator scales the CNs, unless your own ScaledObject or HPA does.
                          pollingIntervalSeconds:
                            type: integer
                            format: int32
                            minimum: 1
                            maximum: 30
                          cooldownSeconds:
                            type: integer
                            format: int32
                            minimum: 0
                            description: How long all triggers must be inactive before KEDA scales to zero. Left out, 10 s and five polling intervals, or 300 s with a trigger other than cron.
                          fallbackReplicas:
                            type: integer
                            format: int32
                            minimum: 1
                            description: The least that runs while KEDA cannot reach the scaler. Left out, minReplicas, at least 1.
                          authenticationRef:
                            type: object
                            description: A TriggerAuthentication or ClusterTriggerAuthentication of your own for the scaler.
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              kind:
                                type: string
                                enum:
                                - TriggerAuthentication
                                - ClusterTriggerAuthentication
                          triggers:
                            type: array
                            maxItems: 32
                            description: More triggers, such as cron, as in a ScaledObject. The one that asks for the most replicas decides.
                            items:
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                              required:
                              - type
                              - metadata
                              properties:
                                type:
                                  type: string
                                metadata:
                                  type: object
                                  additionalProperties:
                                    type: string
                          behavior:
                            type: object
                            description: As in a HorizontalPodAutoscaler. A direction that is left out follows the triggers at once.
                            properties:
                              scaleUp:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              scaleDown:
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                  configRestartPolicy:
                    type: string
                    enum:
                    - OnChange
                    - Never
                    description: 'Roost: whether an edit of the configuration restarts these pods, one by one. Left out: Never, as upstream, and
                      OnChange for Roost''s own image.'
                  seccompProfile:
                    type: object
                    description: 'Roost: of the pod''s securityContext.'
                    required:
                    - type
                    properties:
                      type:
                        type: string
                        enum:
                        - RuntimeDefault
                        - Unconfined
                        - Localhost
                      localhostProfile:
                        type: string
                  podDisruptionBudget:
                    type: object
                    description: 'Roost: how many of these pods an eviction (a drain, Karpenter) may take at once. Left out: what the role can bear.'
                    x-kubernetes-validations:
                    - rule: '!(has(self.disabled) && self.disabled && has(self.maxUnavailable))'
                      message: 'podDisruptionBudget: disabled and maxUnavailable contradict each other, keep one'
                    properties:
                      disabled:
                        type: boolean
                        description: true leaves the budget to you; two budgets over one pod make every eviction fail.
                      maxUnavailable:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^([1-9][0-9]?|100)%$
                  drainSeconds:
                    type: integer
                    format: int32
                    minimum: 0
                    maximum: 86400
                    description: 'Roost: how long a compute node that leaves may finish its running work. Left out: 110 s, or 4 hours with roostAutoscaling.'
                  priorityClassName:
                    type: string
                    description: 'Roost: of the pods.'
                x-kubernetes-validations:
                - rule: '!(has(self.autoScalingPolicy) && has(self.roostAutoscaling) && self.roostAutoscaling.enabled)'
                  message: 'autoScalingPolicy (an HPA) and roostAutoscaling would both set the replicas: keep one of them, or set roostAutoscaling.enabled
                    to false'
              starRocksFeProxySpec:
                type: object
                properties:
                  affinity:
                    type: object
                    properties:
                      nodeAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - preference
                              - weight
                              properties:
                                preference:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: object
                            x-kubernetes-map-type: atomic
                            required:
                            - nodeSelectorTerms
                            properties:
                              nodeSelectorTerms:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                      podAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                      podAntiAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
                  claims:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                  configMapInfo:
                    type: object
                    properties:
                      configMapName:
                        type: string
                      resolveKey:
                        type: string
                  image:
                    type: string
                  imagePullPolicy:
                    type: string
                  imagePullSecrets:
                    type: array
                    items:
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                  lifecycle:
                    type: object
                    properties:
                      postStart:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                      preStop:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                  limits:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  livenessProbeFailureSeconds:
                    type: integer
                    format: int32
                  nodeSelector:
                    type: object
                    additionalProperties:
                      type: string
                  podLabels:
                    type: object
                    additionalProperties:
                      type: string
                  readinessProbeFailureSeconds:
                    type: integer
                    format: int32
                  replicas:
                    type: integer
                    default: 1
                    format: int32
                    minimum: 0
                  requests:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  resolver:
                    type: string
                  schedulerName:
                    type: string
                  service:
                    type: object
                    properties:
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerIP:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      ports:
                        type: array
                        items:
                          type: object
                          properties:
                            containerPort:
                              type: integer
                              format: int32
                            name:
                              type: string
                            nodePort:
                              type: integer
                              format: int32
                            port:
                              type: integer
                              format: int32
                      type:
                        type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                        description: 'Roost: of a NodePort or LoadBalancer Service.'
                      loadBalancerClass:
                        type: string
                        description: 'Roost: who provides the load balancer.'
                  serviceAccount:
                    type: string
                  shareProcessNamespace:
                    type: boolean
                  startupProbeFailureSeconds:
                    type: integer
                    format: int32
                  storageVolumes:
                    type: array
                    items:
                      type: object
                      properties:
                        csi:
                          type: object
                          required: [driver]
                          properties:
                            driver: {type: string}
                            fsType: {type: string}
                            nodePublishSecretRef: {type: object, properties: {name: {type: string}}}
                            readOnly: {type: boolean}
                            volumeAttributes: {type: object, additionalProperties: {type: string}}
                        readOnly:
                          type: boolean
                        hostPath:
                          type: object
                          required:
                          - path
                          properties:
                            path:
                              type: string
                            type:
                              type: string
                        mountPath:
                          type: string
                        name:
                          type: string
                          pattern: '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'
                        storageClassName:
                          type: string
                        storageSize:
                          type: string
                          pattern: ^(0|[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|Ei))$
                        subPath:
                          type: string
                      required:
                      - mountPath
                      - name
                  tolerations:
                    type: array
                    items:
                      type: object
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                          format: int64
                        value:
                          type: string
                  topologySpreadConstraints:
                    type: array
                    items:
                      type: object
                      properties:
                        labelSelector:
                          type: object
                          x-kubernetes-map-type: atomic
                          properties:
                            matchExpressions:
                              type: array
                              items:
                                type: object
                                required:
                                - key
                                - operator
                                properties:
                                  key:
                                    type: string
                                  operator:
                                    type: string
                                  values:
                                    type: array
                                    items:
                                      type: string
                            matchLabels:
                              type: object
                              additionalProperties:
                                type: string
                        matchLabelKeys:
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                        maxSkew:
                          type: integer
                          format: int32
                        minDomains:
                          type: integer
                          format: int32
                        nodeAffinityPolicy:
                          type: string
                        nodeTaintsPolicy:
                          type: string
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  podDisruptionBudget:
                    type: object
                    description: 'Roost: how many of these pods an eviction (a drain, Karpenter) may take at once. Left out: what the role can bear.'
                    x-kubernetes-validations:
                    - rule: '!(has(self.disabled) && self.disabled && has(self.maxUnavailable))'
                      message: 'podDisruptionBudget: disabled and maxUnavailable contradict each other, keep one'
                    properties:
                      disabled:
                        type: boolean
                        description: true leaves the budget to you; two budgets over one pod make every eviction fail.
                      maxUnavailable:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^([1-9][0-9]?|100)%$
                  priorityClassName:
                    type: string
                    description: 'Roost: of the pods.'
              starRocksFeSpec:
                type: object
                properties:
                  affinity:
                    type: object
                    properties:
                      nodeAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - preference
                              - weight
                              properties:
                                preference:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: object
                            x-kubernetes-map-type: atomic
                            required:
                            - nodeSelectorTerms
                            properties:
                              nodeSelectorTerms:
                                type: array
                                items:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchFields:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                      podAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                      podAntiAffinity:
                        type: object
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              required:
                              - podAffinityTerm
                              - weight
                              properties:
                                podAffinityTerm:
                                  type: object
                                  properties:
                                    labelSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaceSelector:
                                      type: object
                                      x-kubernetes-map-type: atomic
                                      properties:
                                        matchExpressions:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                            - key
                                            - operator
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                type: array
                                                items:
                                                  type: string
                                        matchLabels:
                                          type: object
                                          additionalProperties:
                                            type: string
                                    namespaces:
                                      type: array
                                      items:
                                        type: string
                                    topologyKey:
                                      type: string
                                  required:
                                  - topologyKey
                                weight:
                                  type: integer
                                  format: int32
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            items:
                              type: object
                              properties:
                                labelSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaceSelector:
                                  type: object
                                  x-kubernetes-map-type: atomic
                                  properties:
                                    matchExpressions:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - key
                                        - operator
                                        properties:
                                          key:
                                            type: string
                                          operator:
                                            type: string
                                          values:
                                            type: array
                                            items:
                                              type: string
                                    matchLabels:
                                      type: object
                                      additionalProperties:
                                        type: string
                                namespaces:
                                  type: array
                                  items:
                                    type: string
                                topologyKey:
                                  type: string
                              required:
                              - topologyKey
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
                  args:
                    type: array
                    items:
                      type: string
                  capabilities:
                    type: object
                    properties:
                      add:
                        type: array
                        items:
                          type: string
                      drop:
                        type: array
                        items:
                          type: string
                  claims:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                  command:
                    type: array
                    items:
                      type: string
                  configMapInfo:
                    type: object
                    properties:
                      configMapName:
                        type: string
                      resolveKey:
                        type: string
                  configMaps:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  feEnvVars:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                        valueFrom:
                          type: object
                          properties:
                            configMapKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                            fieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                apiVersion:
                                  type: string
                                fieldPath:
                                  type: string
                              required:
                              - fieldPath
                            resourceFieldRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              properties:
                                containerName:
                                  type: string
                                divisor:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                resource:
                                  type: string
                              required:
                              - resource
                            secretKeyRef:
                              type: object
                              x-kubernetes-map-type: atomic
                              required:
                              - key
                              properties:
                                key:
                                  type: string
                                name:
                                  type: string
                                optional:
                                  type: boolean
                  hostAliases:
                    type: array
                    items:
                      type: object
                      properties:
                        hostnames:
                          type: array
                          items:
                            type: string
                        ip:
                          type: string
                  image:
                    type: string
                  imagePullPolicy:
                    type: string
                  imagePullSecrets:
                    type: array
                    items:
                      type: object
                      x-kubernetes-map-type: atomic
                      properties:
                        name:
                          type: string
                  initContainers:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  lifecycle:
                    type: object
                    properties:
                      postStart:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                      preStop:
                        type: object
                        properties:
                          exec:
                            type: object
                            properties:
                              command:
                                type: array
                                items:
                                  type: string
                          httpGet:
                            type: object
                            properties:
                              host:
                                type: string
                              httpHeaders:
                                type: array
                                items:
                                  type: object
                                  required:
                                  - name
                                  - value
                                  properties:
                                    name:
                                      type: string
                                    value:
                                      type: string
                              path:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                              scheme:
                                type: string
                            required:
                            - port
                          tcpSocket:
                            type: object
                            properties:
                              host:
                                type: string
                              port:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                  limits:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  livenessProbeFailureSeconds:
                    type: integer
                    format: int32
                  minReadySeconds:
                    type: integer
                    format: int32
                  nodeSelector:
                    type: object
                    additionalProperties:
                      type: string
                  persistentVolumeClaimRetentionPolicy:
                    type: object
                    properties:
                      whenDeleted:
                        type: string
                      whenScaled:
                        type: string
                  podLabels:
                    type: object
                    additionalProperties:
                      type: string
                  podManagementPolicy:
                    type: string
                  readOnlyRootFilesystem:
                    type: boolean
                  readinessProbeFailureSeconds:
                    type: integer
                    format: int32
                  replicas:
                    type: integer
                    default: 1
                    format: int32
                    minimum: 0
                    x-kubernetes-validations:
                    - rule: self > 0 || oldSelf == 0
                      message: FE replicas may not be lowered to 0, no node would know the catalog; to stop the whole cluster and keep its data
                        set spec.hibernate to true
                    - rule: self >= oldSelf - 1 || self * 2 > oldSelf
                      message: FE replicas may not be lowered below a majority in one step (3 to 1 loses the catalog's quorum); lower them by
                        one at a time and wait until the cluster is Ready in between
                  requests:
                    type: object
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                  runAsNonRoot:
                    type: boolean
                  schedulerName:
                    type: string
                  secrets:
                    type: array
                    items:
                      type: object
                      properties:
                        mountPath:
                          type: string
                        name:
                          type: string
                        subPath:
                          type: string
                  service:
                    type: object
                    properties:
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerIP:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      ports:
                        type: array
                        items:
                          type: object
                          properties:
                            containerPort:
                              type: integer
                              format: int32
                            name:
                              type: string
                            nodePort:
                              type: integer
                              format: int32
                            port:
                              type: integer
                              format: int32
                      type:
                        type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                        description: 'Roost: of a NodePort or LoadBalancer Service.'
                      loadBalancerClass:
                        type: string
                        description: 'Roost: who provides the load balancer.'
                  serviceAccount:
                    type: string
                  shareProcessNamespace:
                    type: boolean
                  sidecars:
                    type: array
                    items:
                      type: object
                      properties:
                        args:
                          type: array
                          items:
                            type: string
                        command:
                          type: array
                          items:
                            type: string
                        env:
                          type: array
                          items:
                            type: object
                            required:
                            - name
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                type: object
                                properties:
                                  configMapKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                  fieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                  resourceFieldRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        x-kubernetes-int-or-string: true
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                  secretKeyRef:
                                    type: object
                                    x-kubernetes-map-type: atomic
                                    required:
                                    - key
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                        envFrom:
                          type: array
                          items:
                            type: object
                            properties:
                              configMapRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                              prefix:
                                type: string
                              secretRef:
                                type: object
                                x-kubernetes-map-type: atomic
                                properties:
                                  name:
                                    type: string
                                  optional:
                                    type: boolean
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          type: object
                          properties:
                            postStart:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                            preStop:
                              type: object
                              properties:
                                exec:
                                  type: object
                                  properties:
                                    command:
                                      type: array
                                      items:
                                        type: string
                                httpGet:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                        - name
                                        - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                tcpSocket:
                                  type: object
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                        livenessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        name:
                          type: string
                        ports:
                          type: array
                          x-kubernetes-list-type: map
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          items:
                            type: object
                            required:
                            - containerPort
                            properties:
                              containerPort:
                                type: integer
                                format: int32
                              hostIP:
                                type: string
                              hostPort:
                                type: integer
                                format: int32
                              name:
                                type: string
                              protocol:
                                type: string
                                default: TCP
                        readinessProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        resources:
                          type: object
                          properties:
                            claims:
                              type: array
                              x-kubernetes-list-type: map
                              x-kubernetes-list-map-keys:
                              - name
                              items:
                                type: object
                                required:
                                - name
                                properties:
                                  name:
                                    type: string
                            limits:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            requests:
                              type: object
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                x-kubernetes-int-or-string: true
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        securityContext:
                          type: object
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            capabilities:
                              type: object
                              properties:
                                add:
                                  type: array
                                  items:
                                    type: string
                                drop:
                                  type: array
                                  items:
                                    type: string
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              type: integer
                              format: int64
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              type: integer
                              format: int64
                            seLinuxOptions:
                              type: object
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                            seccompProfile:
                              type: object
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                            windowsOptions:
                              type: object
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                        startupProbe:
                          type: object
                          properties:
                            exec:
                              type: object
                              properties:
                                command:
                                  type: array
                                  items:
                                    type: string
                            failureThreshold:
                              type: integer
                              format: int32
                            grpc:
                              type: object
                              required:
                              - port
                              properties:
                                port:
                                  type: integer
                                  format: int32
                                service:
                                  type: string
                            httpGet:
                              type: object
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                    - name
                                    - value
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                scheme:
                                  type: string
                              required:
                              - port
                            initialDelaySeconds:
                              type: integer
                              format: int32
                            periodSeconds:
                              type: integer
                              format: int32
                            successThreshold:
                              type: integer
                              format: int32
                            tcpSocket:
                              type: object
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                            terminationGracePeriodSeconds:
                              type: integer
                              format: int64
                            timeoutSeconds:
                              type: integer
                              format: int32
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          type: array
                          items:
                            type: object
                            required:
                            - devicePath
                            - name
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                        volumeMounts:
                          type: array
                          items:
                            type: object
                            required:
                            - mountPath
                            - name
                            properties:
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                        workingDir:
                          type: string
                      required:
                      - name
                  startupProbeFailureSeconds:
                    type: integer
                    format: int32
                  storageVolumes:
                    type: array
                    items:
                      type: object
                      properties:
                        csi:
                          type: object
                          required: [driver]
                          properties:
                            driver: {type: string}
                            fsType: {type: string}
                            nodePublishSecretRef: {type: object, properties: {name: {type: string}}}
                            readOnly: {type: boolean}
                            volumeAttributes: {type: object, additionalProperties: {type: string}}
                        readOnly:
                          type: boolean
                        hostPath:
                          type: object
                          required:
                          - path
                          properties:
                            path:
                              type: string
                            type:
                              type: string
                        mountPath:
                          type: string
                        name:
                          type: string
                          pattern: '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'
                          maxLength: 63
                        storageClassName:
                          type: string
                          maxLength: 253
                        storageSize:
                          type: string
                          pattern: ^(0|[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|Pi|Ei))$
                          maxLength: 32
                        subPath:
                          type: string
                      required:
                      - mountPath
                      - name
                    maxItems: 64
                  sysctls:
                    type: array
                    items:
                      type: object
                      required:
                      - name
                      - value
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                  terminationGracePeriodSeconds:
                    type: integer
                    format: int64
                  tolerations:
                    type: array
                    items:
                      type: object
                      properties:
                        effect:
                          type: string
                        key:
                          type: string
                        operator:
                          type: string
                        tolerationSeconds:
                          type: integer
                          format: int64
                        value:
                          type: string
                  topologySpreadConstraints:
                    type: array
                    items:
                      type: object
                      properties:
                        labelSelector:
                          type: object
                          x-kubernetes-map-type: atomic
                          properties:
                            matchExpressions:
                              type: array
                              items:
                                type: object
                                required:
                                - key
                                - operator
                                properties:
                                  key:
                                    type: string
                                  operator:
                                    type: string
                                  values:
                                    type: array
                                    items:
                                      type: string
                            matchLabels:
                              type: object
                              additionalProperties:
                                type: string
                        matchLabelKeys:
                          type: array
                          x-kubernetes-list-type: atomic
                          items:
                            type: string
                        maxSkew:
                          type: integer
                          format: int32
                        minDomains:
                          type: integer
                          format: int32
                        nodeAffinityPolicy:
                          type: string
                        nodeTaintsPolicy:
                          type: string
                        topologyKey:
                          type: string
                        whenUnsatisfiable:
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                  updateStrategy:
                    type: object
                    properties:
                      rollingUpdate:
                        type: object
                        properties:
                          maxUnavailable:
                            anyOf:
                            - type: integer
                            - type: string
                            x-kubernetes-int-or-string: true
                          partition:
                            type: integer
                            format: int32
                      type:
                        type: string
                  configRestartPolicy:
                    type: string
                    enum:
                    - OnChange
                    - Never
                    description: 'Roost: whether an edit of the configuration restarts these pods, one by one. Left out: Never, as upstream, and
                      OnChange for Roost''s own image.'
                  seccompProfile:
                    type: object
                    description: 'Roost: of the pod''s securityContext.'
                    required:
                    - type
                    properties:
                      type:
                        type: string
                        enum:
                        - RuntimeDefault
                        - Unconfined
                        - Localhost
                      localhostProfile:
                        type: string
                  podDisruptionBudget:
                    type: object
                    description: 'Roost: how many of these pods an eviction (a drain, Karpenter) may take at once. Left out: what the role can bear.'
                    x-kubernetes-validations:
                    - rule: '!(has(self.disabled) && self.disabled && has(self.maxUnavailable))'
                      message: 'podDisruptionBudget: disabled and maxUnavailable contradict each other, keep one'
                    properties:
                      disabled:
                        type: boolean
                        description: true leaves the budget to you; two budgets over one pod make every eviction fail.
                      maxUnavailable:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^([1-9][0-9]?|100)%$
                  roostFeatureLevelHold:
                    type: integer
                    minimum: 11
                    maximum: 1000
                    description: 'Roost: the engine''s feature level rises no higher, so that an upgrade can be rolled back.'
                  observers:
                    type: integer
                    format: int32
                    minimum: 0
                    maximum: 64
                    description: 'Roost: FE nodes beside the replicas that answer queries and have no vote; StatefulSet <cluster>-fe-observer, for
                      clients the Service <cluster>-fe-observer-service.'
                  priorityClassName:
                    type: string
                    description: 'Roost: of the pods.'
              waitForFullRollout:
                type: boolean
              hibernate:
                type: boolean
                description: 'Roost: true stops all pods and keeps every volume; false or left out brings them back as they were.'
              maintenanceWindow:
                type: object
                description: 'Roost: changes that restart pods wait for this window. Scaling, healing and first starts do not.'
                required:
                - start
                - durationMinutes
                properties:
                  days:
                    type: array
                    description: Left out, every day.
                    maxItems: 7
                    x-kubernetes-list-type: set
                    items:
                      type: string
                      enum:
                      - Mon
                      - Tue
                      - Wed
                      - Thu
                      - Fri
                      - Sat
                      - Sun
                  start:
                    type: string
                    maxLength: 5
                    pattern: ^([01][0-9]|2[0-3]):[0-5][0-9]$
                    description: '"HH:MM"; a window may reach into the next day.'
                  durationMinutes:
                    type: integer
                    format: int32
                    minimum: 1
                    maximum: 10080
                  timeZone:
                    type: string
                    maxLength: 6
                    pattern: ^(UTC|[+-](0[0-9]|1[0-4]):[0-5][0-9])$
                    description: UTC (when left out) or an offset such as +08:00.
              fence:
                type: array
                description: 'Roost: names of pods that are kept as they are and out of service, for a look inside.'
                maxItems: 64
                x-kubernetes-list-type: set
                items:
                  type: string
                  maxLength: 253
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
              rootPasswordSecret:
                type: object
                description: 'Roost: the database''s root password, read from this Secret and changed when it changes.'
                required:
                - name
                properties:
                  name:
                    type: string
                    minLength: 1
                    maxLength: 253
                  key:
                    type: string
                    minLength: 1
                    maxLength: 253
                    description: Left out, password.
                  generate:
                    type: boolean
                    description: The operator creates the Secret with a random password if it is missing. Needs Roost's engine.
              restore:
                type: object
                description: 'Roost: the backup that a new cluster starts from. The cluster rejects clients until it is restored. A cluster
                  that has data is not restored.'
                required: [repository]
                x-kubernetes-validations:
                - {rule: has(self.snapshot) != has(self.pointInTime), message: specify either snapshot or pointInTime}
                - {rule: has(self.pointInTime) || !has(self.source), message: source requires pointInTime}
                properties:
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
              workerRegistration:
                type: string
                enum: [RootPassword, Token]
                description: 'Roost: workers of Roost''s engine register with the cluster token. Token switches those from before 0.5.0
                  at once; otherwise they switch with their next image.'
              sqlUser:
                type: object
                description: 'Roost: the operator sends its statements as a database user of its own, which root makes and gives the rights of those
                  statements (cluster_admin, OPERATE); its password is in the Secret <cluster>-roost-sql, and deleting that changes it.'
                required:
                - enabled
                properties:
                  enabled:
                    type: boolean
                  name:
                    type: string
                    minLength: 1
                    maxLength: 32
                    pattern: ^[a-z][a-z0-9_]*$
                    x-kubernetes-validations:
                    - rule: self != 'root'
                      message: 'sqlUser.name: root is whom this user takes the place of; choose another name or leave it out (roost_operator)'
                    description: Left out, roost_operator.
              tls:
                type: object
                description: 'Roost: the operator''s SQL goes to the FE over TLS, whose certificate must be for serverName; never in the clear.'
                x-kubernetes-validations:
                - rule: has(self.secretName) || has(self.caSecretName) && !(has(self.allPorts) && self.allPorts)
                  message: secretName is required; without allPorts, caSecretName is enough
                - rule: '!has(self.issue) || !has(self.caSecretName)'
                  message: issue excludes caSecretName
                properties:
                  issue:
                    type: object
                    description: The operator issues and renews the certificate in secretName, from a CA in <secretName>-ca.
                    properties:
                      dnsNames:
                        type: array
                        maxItems: 64
                        description: Names in addition to those of the cluster's Services and pods.
                        items: {type: string, maxLength: 253, pattern: '^(\*\.)?[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'}
                      durationDays: {type: integer, minimum: 1, maximum: 825, description: The lifetime of the next certificate; 90 if omitted.}
                  allPorts:
                    type: boolean
                    description: Mounts secretName in every pod and requires TLS from clients and between nodes. Needs Roost's engine.
                  secretName:
                    type: string
                    minLength: 1
                    maxLength: 253
                    description: A Secret of type kubernetes.io/tls with the FE's certificate; the operator reads its ca.crt.
                  caSecretName:
                    type: string
                    minLength: 1
                    maxLength: 253
                    description: A Secret with ca.crt; left out, the ca.crt of secretName.
                  serverName:
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    description: The name in the certificate, under which the FE is reached; left out, <cluster>-fe-service.<namespace>.svc.cluster.local.
              ingress:
                type: object
                description: 'Roost: an Ingress for the FE''s HTTP port (the FE proxy''s when there is one).'
                required:
                - host
                properties:
                  host:
                    type: string
                    minLength: 1
                    maxLength: 253
                    pattern: ^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                  className:
                    type: string
                  tlsSecretName:
                    type: string
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
              ipFamilies:
                type: array
                description: 'Roost: of every Service of the cluster.'
                minItems: 1
                maxItems: 2
                x-kubernetes-list-type: set
                items:
                  type: string
                  enum:
                  - IPv4
                  - IPv6
              ipFamilyPolicy:
                type: string
                enum:
                - SingleStack
                - PreferDualStack
                - RequireDualStack
                description: 'Roost: of every Service of the cluster.'
              warehouseNamespaces:
                type: array
                description: 'Roost: other namespaces whose StarRocksWarehouses may join this cluster.'
                maxItems: 64
                x-kubernetes-list-type: set
                items:
                  type: string
                  maxLength: 63
                  pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
            x-kubernetes-validations:
            - rule: '!has(oldSelf.starRocksFeSpec) || has(self.starRocksFeSpec)'
              message: 'starRocksFeSpec cannot be removed from a cluster: its BE and CN nodes cannot live without an FE; delete the cluster instead'
          status:
            type: object
            # kstatus calls an object without any status done.
            default:
              observedGeneration: -1
              phase: reconciling
            properties:
              rootPasswordSecret:
                type: object
                description: 'Roost: the Secret with the root password that the operator generated, if the spec names none.'
                properties:
                  name: {type: string}
              dataPaths:
                type: object
                description: 'Roost: the data paths of the running FEs and BEs, which may predate the configuration.'
                properties:
                  fe: {type: array, items: {type: string}}
                  be: {type: array, items: {type: string}}
              users:
                type: array
                description: 'Roost: the entries of the annotation roost.io/users that have been applied, or why they could not be.'
                items:
                  type: object
                  properties:
                    name: {type: string}
                    digest: {type: string}
                    reason: {type: string}
                    message: {type: string}
              tls:
                type: object
                description: 'Roost: the TLS that pods are given. The mode goes from allowed over preferred to internal or required.'
                properties:
                  mode: {type: string}
                  secretName: {type: string}
                  caSecretName: {type: string}
                  serverName: {type: string}
              featureLevel:
                type: object
                description: 'Roost: the engine''s feature level, and the level that each recent image supported.'
                properties:
                  level: {type: integer}
                  supported: {type: integer}
                  held: {type: boolean}
                  images:
                    type: array
                    items:
                      type: object
                      properties:
                        image: {type: string}
                        supported: {type: integer}
              disasterRecoveryStatus:
                type: object
                properties:
                  endTimestamp:
                    type: integer
                    format: int64
                  observedGeneration:
                    type: integer
                    format: int64
                  phase:
                    type: string
                  reason:
                    type: string
                  startTimestamp:
                    type: integer
                    format: int64
              phase:
                type: string
              reason:
                type: string
              summary:
                type: object
                description: 'Roost: the columns of kubectl get: the most important reason, and the ready and desired pods of each role.'
                properties:
                  reason:
                    type: string
                  fe:
                    type: string
                  be:
                    type: string
                  cn:
                    type: string
              starRocksBeStatus:
                type: object
                properties:
                  hibernatedReplicas:
                    type: integer
                    format: int32
                    description: 'Roost: how many there were when hibernation stopped them; that many wake up, whatever replicas says by then.'
                  poolReplicas:
                    type: integer
                    format: int32
                    description: 'Roost: the count that the RoostBackendPool asked for last.'
                  scaledTo:
                    type: integer
                    format: int32
                    description: 'Roost: the most backends that the scaler ever asked for.'
                  decommission:
                    type: object
                    description: 'Roost: the BE that is being emptied before it leaves.'
                    properties:
                      pod:
                        type: string
                      since:
                        type: integer
                        format: int64
                        description: Unix time in seconds.
                      tablets:
                        type: integer
                        format: int64
                  creatingInstances:
                    type: array
                    items:
                      type: string
                  failedInstances:
                    type: array
                    items:
                      type: string
                  phase:
                    type: string
                  reason:
                    type: string
                  resourceNames:
                    type: array
                    items:
                      type: string
                  runningInstances:
                    type: array
                    items:
                      type: string
                  serviceName:
                    type: string
                required:
                - phase
              starRocksCnStatus:
                type: object
                properties:
                  drain:
                    type: object
                    description: 'Roost: compute nodes that are chosen to leave and get no more work.'
                    properties:
                      since:
                        type: integer
                        format: int64
                        description: Unix time in seconds.
                      pods:
                        type: array
                        items:
                          type: string
                  desiredReplicas:
                    type: integer
                    format: int32
                    description: 'Roost: the CN count that the last scaling Event reported.'
                  lastScale:
                    type: integer
                    format: int32
                    description: 'Roost: what the autoscaler last wrote to /scale; put back when a manifest overwrites it.'
                  creatingInstances:
                    type: array
                    items:
                      type: string
                  failedInstances:
                    type: array
                    items:
                      type: string
                  horizontalScaler:
                    type: object
                    properties:
                      name:
                        type: string
                      version:
                        type: string
                  hpaName:
                    type: string
                  phase:
                    type: string
                  reason:
                    type: string
                  replicas:
                    type: integer
                    format: int32
                  resourceNames:
                    type: array
                    items:
                      type: string
                  runningInstances:
                    type: array
                    items:
                      type: string
                  selector:
                    type: string
                  serviceName:
                    type: string
                required:
                - phase
              starRocksFeObserverStatus:
                type: object
                description: 'Roost: the FEs without a vote.'
                properties:
                  creatingInstances:
                    type: array
                    items:
                      type: string
                  failedInstances:
                    type: array
                    items:
                      type: string
                  phase:
                    type: string
                  resourceNames:
                    type: array
                    items:
                      type: string
                  runningInstances:
                    type: array
                    items:
                      type: string
                  serviceName:
                    type: string
                required:
                - phase
              starRocksFeProxyStatus:
                type: object
                properties:
                  creatingInstances:
                    type: array
                    items:
                      type: string
                  failedInstances:
                    type: array
                    items:
                      type: string
                  phase:
                    type: string
                  reason:
                    type: string
                  resourceNames:
                    type: array
                    items:
                      type: string
                  runningInstances:
                    type: array
                    items:
                      type: string
                  serviceName:
                    type: string
                required:
                - phase
              starRocksFeStatus:
                type: object
                properties:
                  httpPort:
                    type: integer
                    format: int32
                    description: 'Roost: the HTTP port of the FE Service, unless it is 8030.'
                  queryPort:
                    type: integer
                    format: int32
                    description: 'Roost: the query port of the FE Service, unless it is 9030.'
                  hibernatedReplicas:
                    type: integer
                    format: int32
                    description: 'Roost: how many there were when hibernation stopped them; that many wake up, whatever replicas says by then.'
                  creatingInstances:
                    type: array
                    items:
                      type: string
                  failedInstances:
                    type: array
                    items:
                      type: string
                  phase:
                    type: string
                  reason:
                    type: string
                  resourceNames:
                    type: array
                    items:
                      type: string
                  runningInstances:
                    type: array
                    items:
                      type: string
                  serviceName:
                    type: string
                required:
                - phase
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                description: 'Roost: Ready, Progressing, Degraded, as kstatus, Argo CD and kubectl wait read them.'
                items:
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                      maxLength: 316
                    status:
                      type: string
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                    observedGeneration:
                      type: integer
                      format: int64
                    lastTransitionTime:
                      type: string
                      format: date-time
                    reason:
                      type: string
                      maxLength: 1024
                    message:
                      type: string
                      maxLength: 32768
              observedGeneration:
                type: integer
                format: int64
            required:
            - phase
