apiVersion: v2
name: roost-cluster
description: One Roost cluster, for an operator that the chart roost has installed.
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">= 1.29.0-0"
