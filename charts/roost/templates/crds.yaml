{{- /*
CRDs are templates, so that Helm upgrades them. Helm resolves all kinds first, however, so a first installation with a cluster gets them
from the subchart "initial" instead. Helm neither owns nor upgrades those, and this template only checks that they are current.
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
{{- $missing := not (or $live ($.Capabilities.APIVersions.Has (print $crd.spec.group "/v1"))) }}
{{- if and $unowned (hasKey $marks "roost.io/initial") }}
{{- if not $current }}
{{- fail (printf "the CRD %s differs from this chart's, and Helm cannot update it. Run `helm show crds CHART | kubectl apply --server-side --force-conflicts -f -` first, or set crds.install=false" $crd.metadata.name) }}
{{- end }}
{{- else if not (and $.Values.cluster.enabled (or $missing (and $unowned $current))) }}
{{- $annotations := merge (dict "helm.sh/resource-policy" "keep") (default dict $crd.metadata.annotations) }}
{{- $_ := set $crd.metadata "annotations" $annotations }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
{{- end }}
