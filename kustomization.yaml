# kubectl apply --server-side -k GIT_ADDRESS: the operator and the scaler, as the chart makes them without values.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- crds/starrocks.com_starrocksclusters.yaml
- crds/starrocks.com_starrockswarehouses.yaml
- crds/roost.io_roostbackendpools.yaml
- crds/roost.io_roostbackups.yaml
- crds/roost.io_roostrestores.yaml
- crds/roost.io_roostscheduledbackups.yaml
- crds/roost.io_roostdatabases.yaml
- crds/roost.io_roostroles.yaml
- crds/roost.io_roostusers.yaml
- manifests/install.yaml
