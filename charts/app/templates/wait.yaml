{{- /* Helm 3 ignores an App's conditions, so this Job completes when the App is ready. */ -}}
{{- with .Values.global.holdfast -}}
{{- if include "app.waits" $ -}}
{{- $name := printf "%s-wait" $.Release.Name -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "app.labels" $ | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "app.labels" $ | nindent 4 }}
rules:
  - apiGroups: [holdfast.dev]
    resources: [apps]
    resourceNames: [{{ $.Values.name }}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "app.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ $.Release.Namespace }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "app.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # An evicted pod is replaced, but one that reports a failure is not retried.
  backoffLimit: 3
  podReplacementPolicy: Failed
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions: [{ type: DisruptionTarget, status: "True" }]
      - action: FailJob
        onExitCodes: { containerName: wait, operator: In, values: [1, 2] }
  {{- with .waitSeconds }}
  activeDeadlineSeconds: {{ add . 15 }}
  {{- end }}
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {{- include "app.labels" $ | nindent 8 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "app.placement" $ | nindent 6 }}
      securityContext: {{- include "app.podSecurity" $ | nindent 8 }}
      containers:
        - name: wait
          image: {{ include "app.image" $ | quote }}
          imagePullPolicy: {{ .image.pullPolicy }}
          args:
            - wait
            - --app-resource={{ $.Values.name }}
            - --namespace={{ $.Release.Namespace }}
            {{- with .waitSeconds }}
            - --timeout={{ int . }}s
            {{- end }}
            {{- /* The user imports the files after the installation, so it must end, and print the notes that say so. */}}
            {{- if and $.Release.IsInstall (default dict $.Values.database).initialData }}
            - --until-initial-data
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext: {{- include "app.containerSecurity" $ | nindent 12 }}
          volumeMounts:
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: scratch
          emptyDir: {}
{{- end }}
{{- end }}
