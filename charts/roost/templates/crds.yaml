{{- /*
CRDs are templates, so that Helm upgrades them. Helm resolves all kinds first, however, so a first installation with a cluster gets them
from the subchart instead (crds.preinstall). Helm neither owns nor upgrades those, and this template only checks that they are current.
The subchart is off by default: it needs the right to create CRDs even if they exist, and Helm 4 applies it over another release's CRDs.
A hook cannot create the cluster instead: Helm 3 ignores the changes of the upgrade that adopts it, and a rollback deletes it.
A lookup of a list is empty only offline.
*/}}
{{- if and (include "roost.hasOperator" .) .Values.crds.install }}
{{- $files := .Files.Glob "files/crds/*.yaml" }}
{{- if not $files }}{{ fail "crds.install is set, but this copy of the chart has no files/crds" }}{{ end }}
{{- range $path, $_ := $files }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $live := lookup $crd.apiVersion $crd.kind "" $crd.metadata.name | default dict }}
{{- $marks := dig "metadata" "annotations" dict $live }}
{{- $unowned := not (hasKey $marks "meta.helm.sh/release-name") }}
{{- $current := eq (dig "spec" "versions" list $live | toJson) (toJson $crd.spec.versions) }}
{{- if and $unowned (hasKey $marks "roost.io/initial") }}
{{- if not $current }}
{{- fail (printf "the CRD %s differs from this chart's, and Helm cannot update it. Run `helm show crds CHART | kubectl apply --server-side --force-conflicts -f -` first, or set crds.install=false" $crd.metadata.name) }}
{{- end }}
{{- else if and $.Values.crds.preinstall $.Release.IsInstall (not $live) }}
{{- else if and $.Values.cluster.enabled (not $live) (eq $crd.spec.names.kind "StarRocksCluster") (lookup $crd.apiVersion $crd.kind "" "") }}
{{- fail "cluster.enabled needs Roost's CRDs, which are not installed. Add --set crds.preinstall=true to helm install" }}
{{- else }}
{{- $annotations := merge (dict "helm.sh/resource-policy" "keep") (default dict $crd.metadata.annotations) }}
{{- $_ := set $crd.metadata "annotations" $annotations }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
{{- end }}
