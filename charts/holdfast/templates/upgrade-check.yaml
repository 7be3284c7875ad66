{{/*
Stops helm upgrade before it changes anything, while an App is too old for this version. It renders no object. Where lookup has
no cluster, as in Argo CD, the new controller waits instead. The rules are those of old-pods.ts that a restart fixes and that
need no image tag.
*/}}
{{- if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "holdfast.dev/v1alpha1") }}
{{- $steps := list }}
{{- range $app := (lookup "holdfast.dev/v1alpha1" "App" .Values.namespace "").items }}
  {{- $version := dig "status" "controllerVersion" "" $app }}
  {{- $namespace := $app.metadata.namespace }}
  {{- if and $version (semverCompare "<0.5.0-0" $version) }}
    {{- fail (printf "nothing was changed, because the running controller is Holdfast %s: upgrade the controller to 0.5.0 first, and wait until every App is ready" $version) }}
  {{- end }}
  {{- if and $version (semverCompare "<0.6.0-0" $version) }}
    {{- $isManaged := and (hasKey $app.spec "database") (ne (dig "database" "topology" "" $app.spec) "external") }}
    {{- range $kind := list "Deployment" "StatefulSet" }}
      {{- range $name, $service := $app.spec.services }}
        {{- with lookup "apps/v1" $kind $namespace (printf "%s-%s" $app.metadata.name $name) }}
          {{- $lacksProxy := and $isManaged (dig "databaseProxy" true $service) (dig "databaseAccount" true $service) }}
          {{- $lacksSet := false }}
          {{- range .spec.template.spec.initContainers }}
            {{- range .ports }}
              {{- if eq (.name | default "") "holdfast-proxy" }}{{ $lacksProxy = false }}{{ end }}
            {{- end }}
            {{- if eq .name "wait-for-migrations" }}
              {{- $lacksSet = not (contains "\"HOLDFAST_MIGRATION_SET\"" (toJson .env)) }}
            {{- end }}
          {{- end }}
          {{- if or $lacksProxy $lacksSet }}
            {{- $steps = append $steps (printf "%s/%s: holdfast restart %s --context CONTEXT --namespace %s" $namespace $app.metadata.name $name $namespace) }}
          {{- end }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $steps }}
  {{- fail (printf "nothing was changed, because pods from before Holdfast 0.5.0 are left. While the controller 0.5.0 runs, do this in each App's folder:\n  %s" (join "\n  " (sortAlpha $steps))) }}
{{- end }}
{{- end }}
