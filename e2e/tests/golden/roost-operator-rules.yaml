# What this program may do; a change here is a change that somebody must look at.
- apiGroups:
  - starrocks.com
  resources:
  - starrocksclusters
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - starrocks.com
  resources:
  - starrocksclusters/status
  - starrocksclusters/scale
  verbs:
  - patch
- apiGroups:
  - starrocks.com
  resources:
  - starrocksclusters/finalizers
  - starrockswarehouses/finalizers
  verbs:
  - update
- apiGroups:
  - starrocks.com
  resources:
  - starrockswarehouses
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - starrocks.com
  resources:
  - starrockswarehouses/status
  - starrockswarehouses/scale
  verbs:
  - patch
- apiGroups:
  - apps
  resources:
  - statefulsets
  - deployments
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - apps
  resources:
  - controllerrevisions
  - replicasets
  verbs:
  - list
- apiGroups:
  - autoscaling
  resources:
  - horizontalpodautoscalers
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - networking.k8s.io
  resources:
  - ingresses
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - keda.sh
  resources:
  - scaledobjects
  - triggerauthentications
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - services
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - pods
  verbs:
  - list
  - watch
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - pods/log
  verbs:
  - get
- apiGroups:
  - ''
  resources:
  - persistentvolumeclaims
  verbs:
  - get
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ''
  resources:
  - secrets
  verbs:
  - get
  - create
  - update
- apiGroups:
  - ''
  resources:
  - events
  verbs:
  - list
  - create
  - patch
- apiGroups:
  - roost.io
  resources:
  - roostbackendpools
  verbs:
  - list
  - watch
- apiGroups:
  - roost.io
  resources:
  - roostbackendpools/status
  verbs:
  - patch
- apiGroups:
  - roost.io
  resources:
  - roostbackups
  verbs:
  - list
  - watch
  - create
  - delete
- apiGroups:
  - roost.io
  resources:
  - roostscheduledbackups
  verbs:
  - list
  - watch
- apiGroups:
  - roost.io
  resources:
  - roostrestores
  verbs:
  - list
  - watch
  - create
  - patch
- apiGroups:
  - roost.io
  resources:
  - roostbackups/status
  - roostscheduledbackups/status
  - roostrestores/status
  verbs:
  - patch
- apiGroups:
  - roost.io
  resources:
  - roostdatabases
  - roostroles
  - roostusers
  verbs:
  - list
  - watch
  - patch
- apiGroups:
  - roost.io
  resources:
  - roostdatabases/status
  - roostroles/status
  - roostusers/status
  verbs:
  - patch
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  verbs:
  - create
  - patch
- apiGroups:
  - apps
  resources:
  - deployments/scale
  verbs:
  - get
  - patch
- apiGroups:
  - ''
  resources:
  - nodes
  verbs:
  - get
