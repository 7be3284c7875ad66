{{- include "app.checks" . -}}
apiVersion: holdfast.dev/v1alpha1
kind: App
metadata:
  name: {{ .Values.name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "app.labels" . | nindent 4 }}
  annotations:
    # The full spec, different in each release, because Helm 3 sends only the difference from the last successful one.
    holdfast.dev/release: {{ dict "revision" .Release.Revision "spec" (omit .Values "global") | toJson | quote }}
    {{- with .Values.global.holdfast.recreate }}
    holdfast.dev/recreate: {{ toString . | quote }}
    {{- end }}
    {{- if .Values.global.holdfast.deleteData }}
    holdfast.dev/delete-data: "true"
    {{- end }}
spec: {{- include "app.file" . | nindent 2 }}
