apiVersion: v2
name: roost
description: Elastic SQL analytics on Kubernetes - the Roost operator, the scaler, their CRDs and, when asked, a cluster.
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">= 1.29.0-0"
# Helm needs a CRD before it installs a release that uses it; see templates/crds.yaml.
dependencies:
- {name: crds, version: 1.0.0, condition: crds.preinstall}
