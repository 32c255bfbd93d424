{{/*
An image reference from a dict of image values and global: the digest, else the tag. global.imageRegistry replaces the repository's
registry. As in Docker, the first part of a name is a registry if it has a dot or a port, or is localhost.
*/}}
{{- define "rabbitonce.image" -}}
{{- $repository := .repository -}}
{{- with get (default dict .global) "imageRegistry" -}}
{{- $registry := printf "%s/" (trimSuffix "/" .) -}}
{{- if not (hasPrefix $registry $repository) -}}
{{- $repository = print $registry (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" $repository "") -}}
{{- end -}}
{{- end -}}
{{- if .digest -}}
{{- printf "%s@%s" $repository .digest -}}
{{- else -}}
{{- printf "%s:%s" $repository (required (printf "the image %s needs a tag or a digest" .repository) .tag) -}}
{{- end -}}
{{- end -}}

{{/* The entries for the pod's imagePullSecrets, from global.imagePullSecrets: names, or entries as in a pod. May be empty. */}}
{{- define "rabbitonce.imagePullSecrets" -}}
{{- $entries := list -}}
{{- range get (default dict .Values.rabbitonce.global) "imagePullSecrets" | default list -}}
{{- $entries = append $entries (ternary . (dict "name" .) (kindIs "map" .)) -}}
{{- end -}}
{{- with $entries -}}
{{- toYaml (uniq .) -}}
{{- end -}}
{{- end -}}
