apiVersion: v2
name: crds
description: Adds the condition crds.install. Helm combines conditions only by nesting charts.
version: 1.0.0
dependencies:
- {name: initial, version: 1.0.0, condition: install}
