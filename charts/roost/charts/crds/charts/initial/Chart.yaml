apiVersion: v2
name: initial
description: The CRDs for a first installation with a cluster. e2e/tools/charts writes them.
version: 1.0.0
