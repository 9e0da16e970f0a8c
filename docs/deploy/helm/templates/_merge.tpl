{{/*
Merges a part of podSpec into a part of a pod, in place, and renders nothing. The argument is a list of these two mappings.
Helm's own functions would replace whole lists, so a further volume would remove those of the chart.
*/}}
{{- define "weir.merge" -}}
{{- $target := first . -}}
{{- $keys := dict "containers" "name" "env" "name" "volumes" "name" "ports" "name" "imagePullSecrets" "name" "volumeMounts" "mountPath" -}}
{{- range $field, $new := last . -}}
  {{- $old := get $target $field -}}
  {{- if and (kindIs "map" $old) (kindIs "map" $new) -}}
    {{- include "weir.merge" (list $old $new) -}}
  {{- else if and $old (hasKey $keys $field) -}}
    {{- range $new -}}
      {{- include "weir.mergeEntry" (list $target $field (get $keys $field) .) -}}
    {{- end -}}
  {{- else -}}
    {{- $_ := set $target $field $new -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/*
Adds an entry to a list, in place. The argument is a list of the mapping, its field with the list, the field that identifies
an entry, and the entry. A container is merged with its namesake. Other entries replace theirs, because a variable or a
volume may have only one source.
*/}}
{{- define "weir.mergeEntry" -}}
{{- $target := index . 0 -}}
{{- $field := index . 1 -}}
{{- $key := index . 2 -}}
{{- $new := index . 3 -}}
{{- $entries := list -}}
{{- $isNew := true -}}
{{- range $entry := get $target $field -}}
  {{- if eq (get $entry $key) (get $new $key) -}}
    {{- $isNew = false -}}
    {{- if eq $field "containers" -}}
      {{- include "weir.merge" (list $entry $new) -}}
    {{- else -}}
      {{- $entry = $new -}}
    {{- end -}}
  {{- end -}}
  {{- $entries = append $entries $entry -}}
{{- end -}}
{{- $_ := set $target $field ($isNew | ternary (append $entries $new) $entries) -}}
{{- end }}
