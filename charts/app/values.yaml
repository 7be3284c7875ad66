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
    # An installation or upgrade waits for readiness as long as the file allows, but Helm gives up after its own
    # --timeout (5m). To set another limit in seconds, or 0 not to wait:
    # waitSeconds: 600
    # Any new text, such as the version, makes this release one without overlap, like `holdfast deploy --recreate`.
    # It has no effect on later releases.
    recreate: ''
    # Whether uninstalling also deletes the volumes and passwords.
    deleteData: false
