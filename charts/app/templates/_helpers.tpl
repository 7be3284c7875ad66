{{- define "app.labels" -}}
app.kubernetes.io/name: {{ .Values.name }}
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "app.image" -}}
{{- with .Values.global.holdfast.image -}}
{{- if .digest -}}
{{- printf "%s@%s" .repository .digest -}}
{{- else -}}
{{- printf "%s:%s" .repository (default $.Chart.AppVersion .tag) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The settings that the restricted Pod Security Standard requires. */}}
{{- define "app.podSecurity" -}}
runAsNonRoot: true
runAsUser: 10001
runAsGroup: 10001
seccompProfile: { type: RuntimeDefault }
{{- end -}}

{{- define "app.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end -}}

{{/* The chart's own pods must fit on the nodes that the application is restricted to. */}}
{{- define "app.placement" -}}
{{- with pick .Values "nodeSelector" "tolerations" "affinity" "priorityClassName" -}}
{{- toYaml . -}}
{{- end -}}
{{- end -}}

{{/* The application's holdfast.yaml, which is all values except `global`. */}}
{{- define "app.file" -}}
{{- omit .Values "global" | toYaml -}}
{{- end -}}

{{/* Not empty unless waitSeconds is 0. Without that value, the wait lasts as long as the file allows. */}}
{{- define "app.waits" -}}
{{- if or .Values.global.holdfast.waitSeconds (not (hasKey .Values.global.holdfast "waitSeconds")) -}}
true
{{- end -}}
{{- end -}}
