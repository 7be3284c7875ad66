# The image of the controller, the routers, and the init and drain containers of services.
image:
  repository: localhost/holdfast
  # Defaults to the chart's appVersion.
  tag: ''
  # A digest (sha256:...) takes precedence over the tag.
  digest: ''
  pullPolicy: IfNotPresent

# The image of the databases and of the migrators.
databaseImage:
  repository: localhost/holdfast-database
  tag: ''
  digest: ''

# The pull secrets for the controller's own image: [{ name: registry }]
imagePullSecrets: []

# One replica leads, and the others stand by.
replicas: 2

# Restricts the controller and its permissions to one namespace. Empty means all namespaces.
namespace: ''

crd:
  # Whether to install the App CRD. It is upgraded with the chart, but kept on uninstall,
  # because deleting it would delete every App.
  install: true

rbac:
  # Adds Apps to the built-in view, edit and admin roles.
  aggregate: true

resources:
  requests: { cpu: 50m, memory: 96Mi }
  limits: { memory: 512Mi }

podAnnotations: {}
podLabels: {}
nodeSelector: {}
# Kubernetes' default would leave a controller on a lost node for five minutes.
tolerations:
  - { key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 5 }
  - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 5 }
affinity: {}
priorityClassName: ''

networkPolicy:
  # Denies all ingress to the controller except on its port for probes and metrics.
  enabled: false

monitoring:
  # Added to the objects below, for the selectors of your Prometheus: { release: kube-prometheus-stack }
  labels: {}
  # Scrapes the controller, and every App's routers, database and ledger. It needs the Prometheus Operator's CRDs.
  podMonitor:
    enabled: false
  # A PrometheusRule with the alerts of monitoring/alerts.yaml.
  rules:
    enabled: false
    # Where you publish Holdfast's docs folder. Each alert links to operations/alerts.md below it.
    docsUrl: docs
  # A ConfigMap with monitoring/dashboard.json, which Grafana's sidecar loads.
  dashboard:
    enabled: false
