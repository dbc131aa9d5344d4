# A NodePool for each role, and two for compute nodes: spot first (weight 50), on-demand when there is no spot (10).
# Pods choose by roost.io/role and tolerate its taint; see ../cluster.yaml. Types are chosen by name, so that the same
# pools work with Karpenter's kwok provider (../kwok).
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: roost-fe
spec:
  limits: {cpu: 320, memory: 1280Gi}
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: 1h
    budgets:
    - {nodes: "1"}
    - {nodes: "0", schedule: "0 4 * * 0", duration: 166h}  # the window of the BEs below
  template:
    metadata:
      labels: {roost.io/role: fe}
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: roost-fe}
      expireAfter: Never  # expiry ignores budgets
      taints: [{key: roost.io/role, value: fe, effect: NoSchedule}]
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
      - {key: kubernetes.io/os, operator: In, values: [linux]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [us-east-1a, us-east-1b, us-east-1c]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [c6i.8xlarge, c6in.8xlarge, m5.8xlarge]}
---
# Tablets live here: never expired, never moved to save money; drift and empty nodes only on Sunday from 02:00 to 04:00
# UTC. The strictest active budget counts, so the closed hours are the 0.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: roost-be
spec:
  limits: {cpu: 2400, memory: 19200Gi}
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: 1h
    budgets:
    - {nodes: "1"}
    - {nodes: "0", schedule: "0 4 * * 0", duration: 166h}
  template:
    metadata:
      labels: {roost.io/role: be}
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: roost-be}
      expireAfter: Never
      taints: [{key: roost.io/role, value: be, effect: NoSchedule}]
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
      - {key: kubernetes.io/os, operator: In, values: [linux]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [us-east-1a, us-east-1b, us-east-1c]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [r6i.24xlarge, m6in.24xlarge, r6in.24xlarge, m5n.24xlarge]}
---
# The startup taint keeps Karpenter from judging a node before its compute node serves: the operator (--watch-nodes)
# takes it away when the pod is ready. Without the operator's right to do so, take it out here.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: roost-cn-spot
spec:
  weight: 50
  limits: {cpu: 9600, memory: 76800Gi}
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: 2m
    budgets:
    - {nodes: 100%, reasons: [Empty]}
    - {nodes: 10%, reasons: [Drifted, Underutilized]}
  template:
    metadata:
      labels: {roost.io/role: cn}
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: roost-cn}
      taints: [{key: roost.io/role, value: cn, effect: NoSchedule}]
      startupTaints: [{key: roost.io/starting, effect: NoSchedule}]
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
      - {key: kubernetes.io/os, operator: In, values: [linux]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [spot]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [us-east-1a, us-east-1b, us-east-1c]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [r6i.24xlarge, m6in.24xlarge, r6in.24xlarge, m5n.24xlarge]}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: roost-cn-on-demand
spec:
  weight: 10
  limits: {cpu: 2400, memory: 19200Gi}
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: 2m
    budgets:
    - {nodes: 100%, reasons: [Empty]}
    - {nodes: 10%, reasons: [Drifted, Underutilized]}
  template:
    metadata:
      labels: {roost.io/role: cn}
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: roost-cn}
      taints: [{key: roost.io/role, value: cn, effect: NoSchedule}]
      startupTaints: [{key: roost.io/starting, effect: NoSchedule}]
      requirements:
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
      - {key: kubernetes.io/os, operator: In, values: [linux]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [us-east-1a, us-east-1b, us-east-1c]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [r6i.24xlarge, m6in.24xlarge, r6in.24xlarge, m5n.24xlarge]}
