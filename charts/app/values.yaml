# The values of this chart are a holdfast.yaml. `name` and `services` are required, and the chart adds
# no defaults of its own. docs/reference/holdfast-yaml.md lists all keys.
#
#   helm install shop app --values holdfast.yaml
#
# Only `global` is not part of that file.
global:
  holdfast:
    # The image of the Job that waits for readiness, and of the `helm test` pod.
    image:
      repository: localhost/holdfast
      # Defaults to the chart's appVersion.
      tag: ''
      digest: ''
      pullPolicy: IfNotPresent
    # How long an installation or upgrade waits for readiness, in seconds, or 0 not to wait. Keep it below
    # Helm's --timeout (300), which would abort without a reason.
    waitSeconds: 270
    # Whether uninstalling also deletes the volumes and passwords.
    deleteData: false
