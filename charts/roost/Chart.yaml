apiVersion: v2
name: roost
description: Elastic SQL analytics on Kubernetes - the Roost operator, the scaler, their CRDs and, when asked, a cluster.
type: application
version: 0.2.2
appVersion: 0.2.2
kubeVersion: ">= 1.29.0-0"
