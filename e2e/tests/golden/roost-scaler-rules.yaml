# What this program may do; a change here is a change that somebody must look at.
- apiGroups:
  - starrocks.com
  resources:
  - starrocksclusters
  - starrockswarehouses
  verbs:
  - get
  - list
  - watch
