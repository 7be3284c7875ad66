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
  requests: { cpu: 50m, memory: 128Mi }
  limits: { memory: 512Mi }

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''

networkPolicy:
  # Denies all ingress to the controller except on its probe port.
  enabled: false
