# Routes metrics.k8s.io to metrics-server, which is a host process.
apiVersion: v1
kind: Namespace
metadata: {name: roost-metrics}
---
apiVersion: v1
kind: Service
metadata: {name: metrics-server, namespace: roost-metrics}
spec:
  ports: [{name: https, port: 443, targetPort: 4443}]
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: metrics-server
  namespace: roost-metrics
  labels: {kubernetes.io/service-name: metrics-server}
addressType: IPv4
ports: [{name: https, port: 4443}]
endpoints: [{addresses: ["@ADDRESS@"], conditions: {ready: true}}]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.metrics.k8s.io}
spec:
  service: {name: metrics-server, namespace: roost-metrics}
  group: metrics.k8s.io
  version: v1beta1
  insecureSkipTLSVerify: true
  groupPriorityMinimum: 100
  versionPriority: 100
