{{- $name := include "holdfast.name" . -}}
{{- if .Values.monitoring.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.monitoringLabels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "holdfast.selector" . | nindent 6 }}
  podMetricsEndpoints:
    # An App's metrics carry the App's namespace, which must not be replaced by the controller's.
    - { port: health, honorLabels: true }
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-apps
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.monitoringLabels" . | nindent 4 }}
spec:
  namespaceSelector:
    {{- if .Values.namespace }}
    matchNames: [{{ .Values.namespace | quote }}]
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchExpressions:
      - { key: holdfast.dev/app, operator: Exists }
      - { key: holdfast.dev/service, operator: DoesNotExist }
      - { key: app.kubernetes.io/name, operator: In, values: [router, database, ledger] }
  podMetricsEndpoints:
    {{- /* A router also has a port named http, which is its public one. */}}
    {{- range $component, $port := dict "router" "state" "database" "state" "ledger" "http" }}
    - port: {{ $port }}
      relabelings:
        - { action: keep, sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_name], regex: {{ $component }} }
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_label_holdfast_dev_app], targetLabel: app }
        {{- if eq $component "database" }}
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: member }
        {{- end }}
    {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-sql-proxies
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.monitoringLabels" . | nindent 4 }}
spec:
  namespaceSelector:
    {{- if .Values.namespace }}
    matchNames: [{{ .Values.namespace | quote }}]
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchExpressions:
      - { key: holdfast.dev/service, operator: Exists }
  podMetricsEndpoints:
    - port: holdfast-proxy
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_label_holdfast_dev_app], targetLabel: app }
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_label_holdfast_dev_service], targetLabel: service }
{{- end }}
{{- if .Values.monitoring.rules.enabled }}
{{- $docs := printf "runbook_url: %s/" (trimSuffix "/" .Values.monitoring.rules.docsUrl) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "holdfast.monitoringLabels" . | nindent 4 }}
spec: {{- .Files.Get "monitoring/alerts.yaml" | replace "runbook_url: docs/" $docs | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "holdfast.monitoringLabels" . | nindent 4 }}
    grafana_dashboard: '1'
data:
  holdfast.json: {{ .Files.Get "monitoring/dashboard.json" | toJson }}
{{- end }}
