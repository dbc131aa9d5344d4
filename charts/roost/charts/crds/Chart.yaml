apiVersion: v2
name: crds
description: The CRDs for crds.preinstall. e2e/tools/charts writes them.
version: 1.0.0
