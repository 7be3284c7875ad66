{{- /* Written by scripts/charts.ts. */ -}}
{{- if .Values.crd.install -}}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: apps.holdfast.dev
  labels: {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: holdfast.dev
  names:
    kind: App
    listKind: AppList
    plural: apps
    singular: app
    categories:
      - all
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Status
          type: string
          jsonPath: .status.state
        - name: URL
          type: string
          jsonPath: .status.url
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
          priority: 1
      schema:
        openAPIV3Schema:
          type: object
          description: An application that Holdfast runs on this cluster.
          required:
            - spec
          properties:
            apiVersion:
              type: string
              description: The version of this schema.
            kind:
              type: string
              description: App.
            metadata:
              type: object
            spec:
              type: object
              required:
                - name
                - services
              description: An application that Holdfast runs.
              properties:
                name:
                  type: string
                  pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                  maxLength: 40
                  description: The name of the application.
                services:
                  type: object
                  minProperties: 1
                  maxProperties: 200
                  description: The services of the application.
                  additionalProperties:
                    type: object
                    required:
                      - image
                    description: One service.
                    properties:
                      image:
                        type: string
                        pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                        maxLength: 500
                        description: The container image on Kubernetes.
                      run:
                        type: string
                        pattern: \S
                        maxLength: 100000
                        description: The shell command that starts one instance on a machine, which must listen on HOST and PORT.
                      command:
                        type: string
                        pattern: \S
                        maxLength: 100000
                        description: The shell command that replaces the image's entrypoint. A machine uses it if there is no `run`.
                      args:
                        type: array
                        maxItems: 100
                        description: The arguments of `command`, or else of the image's entrypoint instead of its CMD.
                        items:
                          type: string
                          maxLength: 10000
                          description: One argument.
                      workingDir:
                        type: string
                        pattern: .
                        maxLength: 4096
                        description: "The working directory: an absolute path in the container, or a relative one on a machine."
                      user:
                        description: "The user that the container runs as: UID, or UID:GID."
                        x-kubernetes-int-or-string: true
                      runAsRoot:
                        type: boolean
                        description: Allows the container to run as root, which the restricted Pod Security Standard forbids.
                      port:
                        description: The container's port (by default 8080), or `none` for a worker, which gets no requests.
                        x-kubernetes-int-or-string: true
                      publish:
                        type: integer
                        minimum: 1
                        maximum: 65535
                        description: The port on which users reach `port` directly, beside the router.
                      protocol:
                        type: string
                        enum:
                          - http
                          - h2c
                          - tcp
                        description: The protocol of `port`, with h2c for gRPC. A tcp service has no route, so only services reach it.
                      ports:
                        type: object
                        maxProperties: 10
                        description: Further TCP ports, by name.
                        additionalProperties:
                          type: object
                          required:
                            - port
                          description: One TCP port.
                          properties:
                            port:
                              type: integer
                              minimum: 1
                              maximum: 65535
                              description: The container's port. On a machine, each instance gets a free one.
                            publish:
                              type: integer
                              minimum: 1
                              maximum: 65535
                              description: The port on which users reach it, beside the router's.
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^[a-z](-?[a-z0-9])*$') && size(key) <= 15)
                            message: each name in this map must match ^[a-z](-?[a-z0-9])*$ and have at most 15 characters
                      stopSignal:
                        type: string
                        enum:
                          - SIGTERM
                          - SIGINT
                          - SIGQUIT
                          - SIGHUP
                          - SIGUSR1
                          - SIGUSR2
                          - SIGWINCH
                        description: The signal that asks an instance to exit, by default SIGTERM or the image's STOPSIGNAL.
                      strategy:
                        type: string
                        enum:
                          - rolling
                          - recreate
                        description: With recreate, old instances have stopped before new ones start, also after an eviction.
                      env:
                        type: object
                        maxProperties: 200
                        description: The environment variables of an instance.
                        additionalProperties:
                          type: object
                          description: Where the value of the variable comes from.
                          properties:
                            value:
                              type: string
                              maxLength: 100000
                              description: A literal value, for anything that is not secret.
                            from:
                              type: string
                              pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                              maxLength: 250
                              description: The name of a variable in the calling shell.
                            file:
                              type: string
                              pattern: .
                              maxLength: 4096
                              description: A file with the value, relative to the folder of holdfast.yaml.
                            secret:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                            key:
                              type: string
                              pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                              maxLength: 253
                              description: The key inside the Secret or ConfigMap, or the variable of the other service.
                            generate:
                              type: integer
                              minimum: 16
                              maximum: 1024
                              description: The length in bytes of a random value that is generated once and kept.
                            service:
                              type: string
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              maxLength: 40
                              description: Another service whose variable (`key`, or the same name) supplies the value.
                            configMap:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The ConfigMap with the value under `key`. A machine reads it like a secret.
                            variable:
                              type: string
                              pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                              maxLength: 250
                              description: A variable that Holdfast sets, such as DATABASE_PASSWORD, to pass under this name.
                            template:
                              type: string
                              pattern: ^([^$]|\$\$|\$\{[A-Za-z_][A-Za-z0-9_]*\})*$
                              maxLength: 2000
                              description: Text in which ${NAME} stands for one of Holdfast's variables or of the service's own.
                          x-kubernetes-validations:
                            - rule: "[(has(self.value) && !(has(self.key))), (has(self.generate) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.variable) && !(has(self.key))), (has(self.template) && !(has(self.key))), (has(self.secret) && has(self.key)), (has(self.configMap) && has(self.key)), has(self.service)].exists_one(fits, fits)"
                              message: must have exactly one of value, generate, from, file, variable, template, secret together with key, configMap together with key, service
                            - rule: "!has(self.from) && !has(self.file)"
                              message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^[ -.0-<>-~]+$') && size(key) <= 250)
                            message: each name in this map must match ^[ -.0-<>-~]+$ and have at most 250 characters
                          - rule: self.all(name, !(name in ['PORT', 'HOST', 'INSTANCE', 'ROUTER_URL']))
                            message: PORT, HOST, INSTANCE, ROUTER_URL are set by Holdfast itself
                      envFrom:
                        type: array
                        maxItems: 20
                        description: Whole sets of variables. A later set overrides an earlier one, and `env` overrides all.
                        items:
                          type: object
                          description: One set of variables.
                          properties:
                            file:
                              type: string
                              pattern: .
                              maxLength: 4096
                              description: A file with lines NAME=value, relative to the folder of holdfast.yaml.
                            secret:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: A Secret, or on a machine the folder .holdfast/secrets/SECRET, with one variable per key.
                            configMap:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: A ConfigMap with one variable per key. A machine reads it like a secret.
                          x-kubernetes-validations:
                            - rule: "[has(self.file), has(self.secret), has(self.configMap)].exists_one(fits, fits)"
                              message: must have exactly one of file, secret, configMap
                            - rule: "!has(self.file)"
                              message: only holdfast deploy can upload a file; otherwise put it into a Secret or a ConfigMap
                      files:
                        type: object
                        maxProperties: 30
                        description: Read-only configuration files, by their path in the container.
                        additionalProperties:
                          type: object
                          description: Where the content of the file comes from.
                          properties:
                            file:
                              type: string
                              pattern: .
                              maxLength: 4096
                              description: The file to mount, relative to the folder of holdfast.yaml.
                            value:
                              type: string
                              maxLength: 100000
                              description: The file's text.
                            secret:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                            configMap:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The ConfigMap with the value under `key`. A machine reads it like a secret.
                            key:
                              type: string
                              pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                              maxLength: 253
                              description: The key inside the Secret or ConfigMap.
                          x-kubernetes-validations:
                            - rule: "[(has(self.file) && !(has(self.key))), (has(self.value) && !(has(self.key))), (has(self.secret) && has(self.key)), (has(self.configMap) && has(self.key))].exists_one(fits, fits)"
                              message: must have exactly one of file, value, secret together with key, configMap together with key
                            - rule: "!has(self.file)"
                              message: only holdfast deploy can upload a file; otherwise put it into a Secret or a ConfigMap
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^(\/(\.?[^/.:\n]|\.\.[^/:\n])[^/:\n]*)+$') && size(key) <= 500)
                            message: each name in this map must match ^(\/(\.?[^/.:\n]|\.\.[^/:\n])[^/:\n]*)+$ and have at most 500 characters
                      volumes:
                        type: object
                        maxProperties: 10
                        description: Folders that outlive instances and releases, by name.
                        additionalProperties:
                          type: object
                          required:
                            - path
                          description: One volume. Services that use the same name share it.
                          properties:
                            path:
                              type: string
                              pattern: ^(\/(\.?[^/.:\n]|\.\.[^/:\n])[^/:\n]*)+$
                              maxLength: 500
                              description: Where the volume is mounted in the container.
                            size:
                              type: string
                              pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                              description: "The size on Kubernetes, which can grow but not shrink. Default: 1Gi."
                            perInstance:
                              type: boolean
                              description: "Whether each instance has its own volume, instead of sharing one. Default: false."
                            storageClass:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The storage class on Kubernetes, by default the cluster's.
                            backup:
                              type: boolean
                              description: "Whether backups include the volume. Default: true."
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 20)
                            message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 20 characters
                      dependsOn:
                        type: array
                        maxItems: 20
                        description: The services that must be ready before an instance starts. It gets their addresses.
                        items:
                          type: string
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          maxLength: 40
                          description: The name of a service.
                      hostNames:
                        type: array
                        maxItems: 20
                        description: The names under which the App's pods reach it on Kubernetes, such as the one in their code.
                        items:
                          type: string
                          pattern: ^\w[\w.-]*$
                          maxLength: 253
                          description: One name.
                      health:
                        type: object
                        description: The health checks.
                        properties:
                          ready:
                            type: string
                            pattern: ^\/[!-~]*$
                            maxLength: 1000
                            description: "The path of the readiness probe, which must return 2xx. Default: /ready."
                          live:
                            type: string
                            pattern: ^\/[!-~]*$
                            maxLength: 1000
                            description: The path of the liveness probe, which must return 2xx.
                          port:
                            type: integer
                            minimum: 1
                            maximum: 65535
                            description: The port of the probes, by default the main one. If `ports` lacks it, it is added as `health`.
                          tcp:
                            type: boolean
                            description: Whether an instance is ready once its port accepts connections.
                          command:
                            type: string
                            pattern: \S
                            maxLength: 100000
                            description: A command that exits with 0 while the instance is ready.
                          start:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: How long an instance may take to become ready, by default 30s, or longer on an overloaded machine.
                          timeout:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: The timeout of one probe, by default 2s, or 5s on Kubernetes after startup.
                          headers:
                            type: object
                            maxProperties: 10
                            description: The request headers of the probes, for a service that requires its own host name or HTTPS.
                            additionalProperties:
                              type: string
                              pattern: ^[\x21-\x7e]([\x20-\x7e]*[\x21-\x7e])?$
                              maxLength: 1000
                              description: The value of the header.
                            x-kubernetes-validations:
                              - rule: self.all(key, key.matches(r'^[A-Za-z][A-Za-z0-9-]*$') && size(key) <= 100)
                                message: each name in this map must match ^[A-Za-z][A-Za-z0-9-]*$ and have at most 100 characters
                      stateful:
                        type: object
                        required:
                          - key
                        description: Enables sticky sessions, for a service that keeps sessions in memory.
                        properties:
                          key:
                            type: object
                            description: The part of a request that identifies the user.
                            properties:
                              header:
                                type: string
                                pattern: ^[A-Za-z][A-Za-z0-9-]*$
                                maxLength: 100
                                description: The request header that identifies the user.
                              cookie:
                                type: string
                                pattern: ^[A-Za-z0-9._-]+$
                                maxLength: 100
                                description: The cookie that identifies the user.
                              assign:
                                type: boolean
                                description: Whether the router assigns a random cookie to users without one.
                              query:
                                type: string
                                pattern: ^[A-Za-z0-9._-]+$
                                maxLength: 100
                                description: The query parameter that identifies the user.
                              path:
                                type: integer
                                minimum: 1
                                maximum: 20
                                description: The path segment that identifies the user, such as 2 for ann in /users/ann/orders.
                              address:
                                type: boolean
                                description: With true, the client's IP address identifies the user, for clients without cookies.
                            x-kubernetes-validations:
                              - rule: "[(has(self.header) && !(has(self.assign))), (has(self.query) && !(has(self.assign))), (has(self.path) && !(has(self.assign))), (has(self.address) && !(has(self.assign))), has(self.cookie)].exists_one(fits, fits)"
                                message: must have exactly one of header, query, path, address, cookie
                          affinity:
                            type: string
                            enum:
                              - strict
                              - preferred
                            description: "With preferred, a user whose instance is not ready gets another, which must share its sessions. Default: strict."
                          table:
                            type: string
                            enum:
                              - steady
                              - maglev
                              - ring
                              - rendezvous
                            description: "The algorithm that assigns users to instances. Default: steady."
                          idle:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long an unused session lives. Default: 15m."
                          drain:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long a draining instance may keep its users. Default: 10m."
                          warmup:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long a new instance takes to reach its full share of new users (only for steady without handoff). Default: 0s."
                          nodeTimeout:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "The least time for which a silent node keeps its instances, on Kubernetes. Default: 10s."
                          handoff:
                            type: boolean
                            description: "Whether the service implements session handoff, so that sessions survive releases and crashes. Default: false."
                        x-kubernetes-validations:
                          - rule: "!has(self.handoff) || !self.handoff || !has(self.table) || self.table == 'steady'"
                            message: "table: with handoff it is steady, as a few slots move at a time"
                      rollout:
                        type: object
                        description: "Enables canary releases: a new version gets its users in steps, and is rolled back if it is worse."
                        properties:
                          steps:
                            type: array
                            maxItems: 10
                            description: The percentages of users that get the new version before all do, in ascending order.
                            items:
                              type: integer
                              minimum: 0
                              maximum: 99
                              description: A percentage of the users.
                          hold:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long the versions are compared in each step. Default: 2m."
                          pauseAt:
                            type: array
                            maxItems: 10
                            description: The steps that wait for `holdfast rollout promote`.
                            items:
                              type: integer
                              minimum: 0
                              maximum: 99
                              description: A percentage of the users.
                          lowTraffic:
                            type: string
                            enum:
                              - continue
                              - wait
                              - abort
                            description: "What a step does if the new version got too few requests to be judged, and did no worse on them. Default: continue."
                          userHeader:
                            type: string
                            pattern: ^[A-Za-z][A-Za-z0-9-]*$
                            maxLength: 100
                            description: The header that keeps a user of a stateless service on one version, for clients without cookies.
                      databaseAccount:
                        type: boolean
                        description: With false, the service gets no database account and no DATABASE_ variables.
                      databases:
                        type: array
                        maxItems: 31
                        description: The databases that it reaches, by default the main one. The first is in DATABASE_URL.
                        items:
                          type: string
                          pattern: ^[A-Za-z0-9_][A-Za-z0-9_-]*$
                          maxLength: 64
                          description: The name of one database.
                      databaseProxy:
                        type: boolean
                        description: With false, the service gets no SQL proxy, and a change of the primary closes its connections.
                      spreadReads:
                        type: boolean
                        description: Whether replicas answer its plain reads at DATABASE_URL, with no stale answer.
                      ledgerAccess:
                        type: string
                        enum:
                          - none
                          - append
                          - erase
                        description: What LEDGER_URL allows besides reading. The default is append, or none without a database account.
                      changesSchema:
                        type: boolean
                        description: "Whether the service may change the schema itself. That gives it every table, also those of the ledger. Default: false."
                      databaseVariables:
                        type: string
                        enum:
                          - all
                          - url
                          - none
                        description: Whether to set the URLs and their parts such as DATABASE_HOST (the default), only URLs, or none.
                      resources:
                        type: object
                        description: The Kubernetes resources of each instance.
                        properties:
                          cpu:
                            type: string
                            pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                            description: The CPU request, in cores or millicores.
                          memory:
                            type: string
                            pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                            description: The memory request, which is also the limit unless `limits` has one.
                          limits:
                            type: object
                            description: The limits, which must not be below the requests.
                            properties:
                              cpu:
                                type: string
                                pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                                description: The CPU limit, by default none.
                              memory:
                                type: string
                                pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                                description: The memory limit.
                      instances:
                        type: object
                        description: The number of instances, and the autoscaling targets.
                        properties:
                          min:
                            type: integer
                            minimum: 1
                            maximum: 100
                            description: "The minimum number of instances. Default: 2."
                          max:
                            type: integer
                            minimum: 1
                            maximum: 100
                            description: The maximum number of instances, by default the larger of 10 and min.
                          cpu:
                            type: string
                            pattern: ^[0-9]{1,3}%$
                            description: The autoscaling target as a share of resources.cpu, or of one CPU on a machine.
                          memory:
                            type: string
                            pattern: ^[0-9]{1,3}%$
                            description: The autoscaling target on Kubernetes as a share of resources.memory (by default 256Mi).
                          sessions:
                            type: integer
                            minimum: 1
                            maximum: 1000000
                            description: The autoscaling target in sessions per instance.
                          requests:
                            type: integer
                            minimum: 1
                            maximum: 1000000
                            description: The autoscaling target in requests per second per instance.
                        x-kubernetes-validations:
                          - rule: "!has(self.max) || self.max >= (has(self.min) ? self.min : 2)"
                            message: max is less than min, which is 2 by default
                      stop:
                        type: string
                        pattern: ^[0-9]{1,9}(ms|s|m|h)$
                        description: "How long an instance may take to exit after its stop signal. Default: 10s."
                      nodeSelector:
                        type: object
                        maxProperties: 50
                        description: The labels that a Kubernetes node must have.
                        additionalProperties:
                          type: string
                          pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                          maxLength: 63
                          description: The value of one label.
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                            message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                      tolerations:
                        type: array
                        maxItems: 20
                        description: The taints that the pods tolerate.
                        items:
                          type: object
                          description: One Kubernetes toleration.
                          properties:
                            key:
                              type: string
                              pattern: ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$
                              maxLength: 317
                              description: The taint's key.
                            operator:
                              type: string
                              enum:
                                - Equal
                                - Exists
                              description: Whether the value must be equal (the default), or the key only exist.
                            value:
                              type: string
                              pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                              maxLength: 63
                              description: The taint's value.
                            effect:
                              type: string
                              enum:
                                - NoSchedule
                                - PreferNoSchedule
                                - NoExecute
                              description: The taint's effect, by default any.
                            tolerationSeconds:
                              type: integer
                              minimum: 0
                              maximum: 2000000000
                              description: How long a NoExecute taint is tolerated.
                      affinity:
                        type: object
                        description: The pods' affinity, as in a Kubernetes pod.
                        x-kubernetes-preserve-unknown-fields: true
                      priorityClassName:
                        type: string
                        pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                        maxLength: 253
                        description: The pods' PriorityClass.
                      podAnnotations:
                        type: object
                        maxProperties: 200
                        description: Further annotations of the pods.
                        additionalProperties:
                          type: string
                          maxLength: 10000
                          description: The value of one annotation.
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                            message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                      podLabels:
                        type: object
                        maxProperties: 50
                        description: Further labels of the pods.
                        additionalProperties:
                          type: string
                          pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                          maxLength: 63
                          description: The value of one label.
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                            message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                      serviceAccount:
                        type: string
                        pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                        maxLength: 253
                        description: An existing ServiceAccount for the pods, whose token they get.
                      podPatch:
                        type: object
                        description: A strategic merge patch for the pod, for whatever has no key of its own.
                        x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                      - rule: "!has(self.stateful) || !has(self.instances) || !has(self.instances.cpu) && !has(self.instances.memory)"
                        message: "instances: cpu and memory are for stateless services only"
                      - rule: (!has(self.port) || type(self.port) == int) && (!has(self.protocol) || self.protocol != 'tcp') || !has(self.stateful)
                        message: "stateful: a service with port: none or protocol: tcp gets no HTTP requests"
                      - rule: "!has(self.port) || type(self.port) == int || !has(self.health) || has(self.health.command)"
                        message: "health: a service with port: none can only be checked by a command"
                      - rule: "!has(self.port) || (type(self.port) == int ? self.port >= 1 && self.port <= 65535 : self.port == 'none')"
                        message: "port: a number from 1 to 65535, or none"
                      - rule: "!has(self.stopSignal) || !has(self.stateful)"
                        message: "stopSignal: a stateful service needs its preStop hook for draining; set STOPSIGNAL in its image"
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 40)
                      message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 40 characters
                    - rule: self.all(name, !(name in ['database', 'migrator', 'router', 'routers']))
                      message: a service cannot be called database, migrator, router, routers, which are components of every application
                jobs:
                  type: object
                  maxProperties: 50
                  description: Commands that run on a schedule.
                  additionalProperties:
                    type: object
                    required:
                      - service
                      - command
                      - schedule
                    description: One scheduled job.
                    properties:
                      service:
                        type: string
                        pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                        maxLength: 40
                        description: The service whose image, environment, files and volumes the job uses.
                      command:
                        type: string
                        pattern: \S
                        maxLength: 100000
                        description: The shell command.
                      schedule:
                        type: string
                        pattern: ^(@[a-z]+|\S+([ \t]+\S+){4})$
                        maxLength: 100
                        description: When the job runs, as a cron schedule.
                      timeZone:
                        type: string
                        pattern: ^[A-Z][A-Za-z0-9_+/-]*$
                        maxLength: 64
                        description: "The time zone of the schedule. Default: UTC."
                      timeout:
                        type: string
                        pattern: ^[0-9]{1,9}(ms|s|m|h)$
                        description: How long one run may take, by default without a limit.
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 40)
                      message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 40 characters
                routes:
                  type: object
                  minProperties: 1
                  maxProperties: 200
                  description: Maps path prefixes, with or without a host name, to services, and the most specific match wins.
                  additionalProperties:
                    type: string
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    maxLength: 40
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$') && size(key) <= 200)
                      message: each name in this map must match ^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$ and have at most 200 characters
                router:
                  type: object
                  description: The entry point for users.
                  properties:
                    host:
                      type: string
                      pattern: ^[A-Za-z0-9.:-]+$
                      maxLength: 253
                      description: "The listen address on a machine, or 0.0.0.0 for all. Default: 127.0.0.1."
                    port:
                      type: integer
                      minimum: 0
                      maximum: 65535
                      description: "The HTTP port on a machine, or 0 for a free one. Default: 8080."
                    instances:
                      type: integer
                      minimum: 1
                      maximum: 20
                      description: "The number of router pods on Kubernetes. Default: 2."
                    service:
                      type: string
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                      description: "The type of the routers' Kubernetes Service. Default: ClusterIP."
                    nodePort:
                      type: integer
                      minimum: 1
                      maximum: 65535
                      description: The HTTP node port, for NodePort and LoadBalancer.
                    annotations:
                      type: object
                      maxProperties: 200
                      description: The annotations of the routers' Service, such as those for a cloud load balancer.
                      additionalProperties:
                        type: string
                        maxLength: 10000
                        description: The value of one annotation.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                          message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    externalTrafficPolicy:
                      type: string
                      enum:
                        - Cluster
                        - Local
                      description: The policy for NodePort and LoadBalancer, where Local preserves client addresses.
                    ipFamilyPolicy:
                      type: string
                      enum:
                        - SingleStack
                        - PreferDualStack
                        - RequireDualStack
                      description: The IP family policy of the routers' Service on a dual-stack cluster.
                    grace:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long a stopping router pod keeps serving, until load balancers drop it, by default 5s.
                    minReady:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long a new router pod is ready before an old one stops, so that load balancers add it.
                    trustedProxies:
                      type: array
                      maxItems: 50
                      description: The only proxies whose forwarding headers are trusted, by default the file's Ingress or Gateway.
                      items:
                        type: string
                        pattern: ^[0-9A-Fa-f.:]+(\/[0-9]{1,3})?$
                        maxLength: 50
                        description: An IP address or a CIDR network.
                    trustedHeaders:
                      type: array
                      maxItems: 50
                      description: Further headers that proxies set; by default Forwarded and X-Forwarded-*, but none for an ingress.
                      items:
                        type: string
                        pattern: ^[A-Za-z0-9][-A-Za-z0-9]*\*?$
                        maxLength: 100
                        description: The name of a header, in which a final * stands for the rest.
                    accessLog:
                      type: boolean
                      description: Logs each request as JSON, with an id that the service gets in X-Request-Id.
                    maxHeaderSize:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: The size of the URL and headers that a request or a response may have, by default 32Ki.
                    retryReads:
                      type: boolean
                      description: Whether an unanswered GET or HEAD is sent again, as it is by default. With handoff it never is.
                    stripPrefix:
                      type: array
                      maxItems: 200
                      description: The routes whose service gets the path without their prefix.
                      items:
                        type: string
                        pattern: ^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$
                        maxLength: 200
                        description: A key of `routes`.
                    redirects:
                      type: object
                      maxProperties: 200
                      description: Maps keys like those of `routes` to redirects.
                      additionalProperties:
                        type: object
                        required:
                          - to
                        description: One redirect.
                        properties:
                          to:
                            type: string
                            pattern: ^(https?:\/\/[a-z0-9][-.a-z0-9]*(:[0-9]{1,5})?(\/[A-Za-z0-9._~%-]+)*\/?|(\/[A-Za-z0-9._~%-]+)+\/?|\/)$
                            maxLength: 500
                            description: The URL or path to which the rest of the request's path and its query are appended.
                          status:
                            type: integer
                            enum:
                              - 301
                              - 302
                              - 303
                              - 307
                              - 308
                            minimum: -9007199254740991
                            maximum: 9007199254740991
                            description: "The status of the response. Default: 302."
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$') && size(key) <= 200)
                          message: each name in this map must match ^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$ and have at most 200 characters
                    rateLimits:
                      type: object
                      maxProperties: 20
                      description: Maps keys like those of `routes` to limits for each client, and the longest path applies.
                      additionalProperties:
                        type: object
                        required:
                          - requests
                        description: One rate limit.
                        properties:
                          requests:
                            type: integer
                            minimum: 1
                            maximum: 1000000
                            description: How many requests one client may send to one router.
                          per:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "The period in which requests are counted. Default: 1s."
                          except:
                            type: array
                            maxItems: 50
                            description: The clients that are not limited.
                            items:
                              type: string
                              pattern: ^[0-9A-Fa-f.:]+(\/[0-9]{1,3})?$
                              maxLength: 50
                              description: An IP address or a CIDR network.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$') && size(key) <= 200)
                          message: each name in this map must match ^((\*\.)?([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?)?(\/|(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+)$ and have at most 200 characters
                    tls:
                      type: object
                      description: Enables HTTPS on the routers.
                      properties:
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with `tls.crt` and `tls.key`, or on a machine the folder `.holdfast/secrets/NAME`.
                        extraSecrets:
                          type: array
                          maxItems: 50
                          description: Further certificates, each served for the host names that it covers.
                          items:
                            type: string
                            pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                            maxLength: 253
                            description: One secret like `secret`.
                        acme:
                          type: object
                          description: Orders and renews certificates automatically, on a machine only.
                          properties:
                            email:
                              type: string
                              pattern: ^[^\s@,?]+@[A-Za-z0-9.-]+$
                              maxLength: 254
                              description: The contact address of the account.
                            directory:
                              type: string
                              pattern: ^https:\/\/[^\s@]+$
                              maxLength: 500
                              description: "The directory of the certificate authority, whose terms of service you accept. Default: https://acme-v02.api.letsencrypt.org/directory."
                            hosts:
                              type: array
                              maxItems: 100
                              description: The hosts that get a certificate, by default those of the routes and redirects.
                              items:
                                type: string
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)+[a-z]([-a-z0-9]*[a-z0-9])?$
                                maxLength: 200
                                description: One host name.
                        port:
                          type: integer
                          minimum: 0
                          maximum: 65535
                          description: "The HTTPS port on a machine, or 0 for a free one (Kubernetes uses 443). Default: 8443."
                        nodePort:
                          type: integer
                          minimum: 1
                          maximum: 65535
                          description: The HTTPS node port, for NodePort and LoadBalancer.
                        redirect:
                          type: boolean
                          description: "Whether HTTP requests are redirected to HTTPS. Default: true."
                      x-kubernetes-validations:
                        - rule: has(self.secret) || has(self.acme) && !has(self.extraSecrets)
                          message: "secret: missing; it names the Secret with the default certificate"
                    ingress:
                      type: object
                      description: A Kubernetes Ingress in front of the routers.
                      properties:
                        host:
                          type: string
                          pattern: ^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: A public host name besides those of the routes and redirects.
                        class:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The ingress class, by default the cluster's.
                        tls:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the certificate for all hosts.
                        issuer:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The cert-manager Issuer of the certificate, on Kubernetes only.
                        clusterIssuer:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The cert-manager ClusterIssuer of the certificate, on Kubernetes only.
                        annotations:
                          type: object
                          maxProperties: 200
                          description: The annotations of the Ingress.
                          additionalProperties:
                            type: string
                            maxLength: 10000
                            description: The value of one annotation.
                          x-kubernetes-validations:
                            - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                              message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    gateway:
                      type: object
                      required:
                        - name
                      description: A Gateway in front of the routers, on Kubernetes only, which gets an HTTPRoute.
                      properties:
                        name:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The name of the Gateway.
                        namespace:
                          type: string
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          maxLength: 63
                          description: The Gateway's namespace, by default the application's.
                        sectionName:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: One of the Gateway's listeners, by default all that allow the route.
                        timeout:
                          type: string
                          pattern: ^[0-9]{1,9}(ms|s|m|h)$
                          description: How long a whole response may take, or 0s for no limit, by default the Gateway's own.
                        host:
                          type: string
                          pattern: ^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: A public host name besides those of the routes and redirects.
                    resources:
                      type: object
                      description: The Kubernetes resources of each router.
                      properties:
                        cpu:
                          type: string
                          pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                          description: The CPU request, in cores or millicores.
                        memory:
                          type: string
                          pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                          description: The memory request, which is also the limit unless `limits` has one.
                        limits:
                          type: object
                          description: The limits, which must not be below the requests.
                          properties:
                            cpu:
                              type: string
                              pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                              description: The CPU limit, by default none.
                            memory:
                              type: string
                              pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                              description: The memory limit.
                  x-kubernetes-validations:
                    - rule: "!has(self.nodePort) || has(self.service) && self.service != 'ClusterIP'"
                      message: "nodePort: a ClusterIP has no port on the nodes; say service: NodePort"
                    - rule: "!has(self.externalTrafficPolicy) || has(self.service) && self.service != 'ClusterIP'"
                      message: "externalTrafficPolicy: a ClusterIP has no port on the nodes; say service: NodePort"
                    - rule: "!has(self.tls) || !has(self.tls.nodePort) || has(self.service) && self.service != 'ClusterIP'"
                      message: "tls.nodePort: a ClusterIP has no port on the nodes; say service: NodePort"
                database:
                  type: object
                  required:
                    - topology
                  description: The MariaDB database, which services get as DATABASE_URL.
                  properties:
                    topology:
                      type: string
                      enum:
                        - single
                        - replication
                        - galera
                        - external
                      description: One managed MariaDB server, a primary with replicas, a Galera cluster, or a server that you manage.
                    instances:
                      type: integer
                      minimum: 2
                      maximum: 9
                      description: The number of servers for replication or galera, by default 3.
                    zones:
                      type: integer
                      minimum: 2
                      maximum: 9
                      description: Over how many zones the servers must spread on Kubernetes. By default that is a preference.
                    withoutReplicas:
                      type: string
                      enum:
                        - wait
                        - write
                      description: Whether writes wait (the default) or commit on the primary alone when no replica can acknowledge them.
                    writers:
                      type: string
                      enum:
                        - one
                        - all
                      description: Whether one Galera server takes all writes (the default), or every server accepts them.
                    staleReads:
                      type: boolean
                      description: Whether reads at `DATABASE_READ_URL` may miss recent writes, which by default they wait for.
                    failoverTimeout:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long the primary may be unresponsive before a failover, by default 2s.
                    primaryWait:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long a statement waits in the SQL proxy while there is no primary, by default 30s.
                    queryStatistics:
                      type: boolean
                      description: Whether the SQL proxy counts statements for `holdfast database queries`. By default it does.
                    verify:
                      type: string
                      pattern: ^(never|@[a-z]+|\S+([ \t]+\S+){4})$
                      maxLength: 100
                      description: When all servers are compared, as a cron schedule in UTC or never. By default, Sundays at 03:00.
                    name:
                      type: string
                      pattern: ^[A-Za-z0-9_][A-Za-z0-9_-]*$
                      maxLength: 64
                      description: The database name, by default the application name with _ instead of -.
                    additional:
                      type: object
                      maxProperties: 30
                      description: Further databases on the same servers, by name. A service reaches those in its `databases`.
                      additionalProperties:
                        type: object
                        description: One additional database.
                        properties:
                          migrations:
                            type: object
                            description: Its schema migrations, like those of the main database.
                            properties:
                              path:
                                type: string
                                pattern: .
                                maxLength: 4096
                                description: The folder of SQL files, such as V1__name.sql.
                              run:
                                type: string
                                pattern: \S
                                maxLength: 100000
                                description: A migration command to run instead of SQL files, such as python manage.py migrate.
                              service:
                                type: string
                                pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                                maxLength: 40
                                description: The service whose environment and image the command uses, by default the first with the database.
                              timeout:
                                type: string
                                pattern: ^[0-9]{1,9}(ms|s|m|h)$
                                description: How long the command may run before it is stopped and fails, by default without limit.
                              image:
                                type: string
                                pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                                maxLength: 500
                                description: An image with the SQL files in /migrations, for Kubernetes.
                              configMap:
                                type: string
                                pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                                maxLength: 253
                                description: A ConfigMap with the SQL files as its keys, for Kubernetes.
                            x-kubernetes-validations:
                              - rule: "!((has(self.image) && has(self.configMap)))"
                                message: must not have image together with configMap
                          initialData:
                            type: array
                            maxItems: 200
                            description: SQL files that `up` and `deploy` import into a new database, in this order.
                            items:
                              type: string
                              pattern: .
                              maxLength: 4096
                              description: One file, which may be compressed.
                          url:
                            type: object
                            description: "The source of the URL of an external server, such as { from: DATABASE_URL }."
                            properties:
                              value:
                                type: string
                                maxLength: 100000
                                description: A literal value, for anything that is not secret.
                              from:
                                type: string
                                pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                                maxLength: 250
                                description: The name of a variable in the calling shell.
                              file:
                                type: string
                                pattern: .
                                maxLength: 4096
                                description: A file with the value, relative to the folder of holdfast.yaml.
                              secret:
                                type: string
                                pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                                maxLength: 253
                                description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: The key inside the Secret or ConfigMap, or the variable of the other service.
                            x-kubernetes-validations:
                              - rule: "[(has(self.value) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                                message: must have exactly one of value, from, file, secret together with key
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^[A-Za-z][A-Za-z0-9_-]*$') && size(key) <= 40)
                          message: each name in this map must match ^[A-Za-z][A-Za-z0-9_-]*$ and have at most 40 characters
                    memory:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "The size of the InnoDB buffer pool. Default: 128Mi."
                    settings:
                      type: object
                      maxProperties: 200
                      description: "MariaDB's system variables, such as max_allowed_packet: 64M."
                      additionalProperties:
                        description: The variable's value, as in an option file.
                        x-kubernetes-preserve-unknown-fields: true
                    accounts:
                      type: object
                      maxProperties: 50
                      description: Accounts for people and tools, by name.
                      additionalProperties:
                        type: object
                        required:
                          - access
                        description: One account.
                        properties:
                          access:
                            type: string
                            enum:
                              - read
                              - write
                            description: Whether the account only reads, or also inserts, updates and deletes rows.
                          timeLimit:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long one of its statements may run before the server aborts it. Default: 5m."
                          databases:
                            type: array
                            maxItems: 31
                            description: The databases that it reaches, by default the main one.
                            items:
                              type: string
                              pattern: ^[A-Za-z0-9_][A-Za-z0-9_-]*$
                              maxLength: 64
                              description: The name of one database.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 40)
                          message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 40 characters
                    hostNames:
                      type: array
                      maxItems: 20
                      description: The names that lead to each pod's SQL proxy on Kubernetes, such as the one in the application's code.
                      items:
                        type: string
                        pattern: ^\w[\w.-]*$
                        maxLength: 253
                        description: One name.
                    hostPort:
                      type: integer
                      minimum: 1024
                      maximum: 65535
                      description: The port of `hostNames`, by default 3306.
                    logins:
                      type: object
                      maxProperties: 10
                      description: Further logins that each pod's SQL proxy accepts on Kubernetes. They get the service's own account.
                      additionalProperties:
                        type: object
                        description: One login.
                        properties:
                          secret:
                            type: string
                            pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                            maxLength: 253
                            description: The Secret with the password. Without one, the password is empty.
                          key:
                            type: string
                            pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                            maxLength: 253
                            description: The key inside that Secret.
                          databases:
                            type: array
                            maxItems: 31
                            description: Only the services with one of these databases get the login. By default, all do.
                            items:
                              type: string
                              pattern: ^[A-Za-z0-9_][A-Za-z0-9_-]*$
                              maxLength: 64
                              description: The name of one database.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^[!-~]+$') && size(key) <= 80)
                          message: each name in this map must match ^[!-~]+$ and have at most 80 characters
                    initialData:
                      type: array
                      maxItems: 200
                      description: SQL files that `up` and `deploy` import into a new database, in this order.
                      items:
                        type: string
                        pattern: .
                        maxLength: 4096
                        description: One file, which may be compressed.
                    upgradeTo:
                      type: string
                      pattern: ^\d+\.\d+$
                      maxLength: 10
                      description: The newer MariaDB series that may start on existing data, and convert it.
                    image:
                      type: string
                      pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                      maxLength: 500
                      description: The servers' image on Kubernetes, which determines the MariaDB version. By default Holdfast's own.
                    storage:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "The size of each volume on Kubernetes. Default: 10Gi."
                    maxStorage:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: The size up to which the volumes grow by themselves on Kubernetes. By default they do not.
                    storageClass:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The storage class on Kubernetes, by default the cluster's.
                    existingSecret:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: Your own Kubernetes Secret with one password per account, instead of generated ones.
                    resources:
                      type: object
                      description: The Kubernetes resources of each server.
                      properties:
                        cpu:
                          type: string
                          pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                          description: The CPU request, in cores or millicores.
                        memory:
                          type: string
                          pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                          description: The memory request, which is also the limit unless `limits` has one.
                        limits:
                          type: object
                          description: The limits, which must not be below the requests.
                          properties:
                            cpu:
                              type: string
                              pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                              description: The CPU limit, by default none.
                            memory:
                              type: string
                              pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                              description: The memory limit.
                    nodeSelector:
                      type: object
                      maxProperties: 50
                      description: The labels that a Kubernetes node must have.
                      additionalProperties:
                        type: string
                        pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                        maxLength: 63
                        description: The value of one label.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                          message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    tolerations:
                      type: array
                      maxItems: 20
                      description: The taints that the pods tolerate.
                      items:
                        type: object
                        description: One Kubernetes toleration.
                        properties:
                          key:
                            type: string
                            pattern: ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$
                            maxLength: 317
                            description: The taint's key.
                          operator:
                            type: string
                            enum:
                              - Equal
                              - Exists
                            description: Whether the value must be equal (the default), or the key only exist.
                          value:
                            type: string
                            pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                            maxLength: 63
                            description: The taint's value.
                          effect:
                            type: string
                            enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                            description: The taint's effect, by default any.
                          tolerationSeconds:
                            type: integer
                            minimum: 0
                            maximum: 2000000000
                            description: How long a NoExecute taint is tolerated.
                    affinity:
                      type: object
                      description: The pods' affinity, as in a Kubernetes pod.
                      x-kubernetes-preserve-unknown-fields: true
                    priorityClassName:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The pods' PriorityClass.
                    podAnnotations:
                      type: object
                      maxProperties: 200
                      description: Further annotations of the pods.
                      additionalProperties:
                        type: string
                        maxLength: 10000
                        description: The value of one annotation.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                          message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    podLabels:
                      type: object
                      maxProperties: 50
                      description: Further labels of the pods.
                      additionalProperties:
                        type: string
                        pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                        maxLength: 63
                        description: The value of one label.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                          message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    serviceAccount:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: An existing ServiceAccount for the pods, whose token they get.
                    url:
                      type: object
                      description: "The source of the URL of an external server, such as { from: DATABASE_URL }."
                      properties:
                        value:
                          type: string
                          maxLength: 100000
                          description: A literal value, for anything that is not secret.
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The name of a variable in the calling shell.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: A file with the value, relative to the folder of holdfast.yaml.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the Secret or ConfigMap, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.value) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of value, from, file, secret together with key
                        - rule: "!has(self.from) && !has(self.file)"
                          message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                    replicas:
                      type: object
                      description: The source of the space-separated URLs of external replicas, which backfills wait for.
                      properties:
                        value:
                          type: string
                          maxLength: 100000
                          description: A literal value, for anything that is not secret.
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The name of a variable in the calling shell.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: A file with the value, relative to the folder of holdfast.yaml.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the Secret or ConfigMap, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.value) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of value, from, file, secret together with key
                        - rule: "!has(self.from) && !has(self.file)"
                          message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                  x-kubernetes-validations:
                    - rule: (self.topology == 'external') == has(self.url)
                      message: "url: topology external needs it, and no other has it"
                    - rule: self.topology != 'external' || !(has(self.name) || has(self.memory) || has(self.storage) || has(self.storageClass) || has(self.existingSecret) || has(self.resources) || has(self.image))
                      message: "with topology external the server is your own: only url and replicas are allowed"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.instances)
                      message: "instances: only topology replication and galera have several servers"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.failoverTimeout)
                      message: "failoverTimeout: only topology replication and galera have it"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.verify)
                      message: "verify: only topology replication and galera have servers to compare"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.staleReads)
                      message: "staleReads: only topology replication and galera have replicas"
                    - rule: self.topology == 'replication' || !has(self.withoutReplicas)
                      message: "withoutReplicas: only topology replication has it"
                    - rule: self.topology == 'galera' || !has(self.writers)
                      message: "writers: only topology galera has it"
                    - rule: self.topology != 'galera' || !has(self.instances) || self.instances % 2 == 1
                      message: "instances: topology galera has an odd number of servers, 3, 5, 7 or 9"
                    - rule: self.topology == 'external' || !has(self.replicas)
                      message: "replicas: only topology external has it"
                migrations:
                  type: object
                  description: The schema migrations, applied in order before new code starts.
                  properties:
                    path:
                      type: string
                      pattern: .
                      maxLength: 4096
                      description: "The folder of SQL files, such as V1__name.sql. Default: ./migrations."
                    run:
                      type: string
                      pattern: \S
                      maxLength: 100000
                      description: A migration command to run instead of SQL files, such as python manage.py migrate.
                    service:
                      type: string
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      maxLength: 40
                      description: The service whose environment and image the command uses, by default the first with the database.
                    timeout:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long the command may run before it is stopped and fails, by default without limit.
                    image:
                      type: string
                      pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                      maxLength: 500
                      description: An image with the SQL files in /migrations, for Kubernetes.
                    configMap:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: A ConfigMap with the SQL files as its keys, for Kubernetes.
                  x-kubernetes-validations:
                    - rule: "!((has(self.image) && has(self.configMap)))"
                      message: must not have image together with configMap
                ledger:
                  type: object
                  required:
                    - store
                  description: Optional gapless transaction logs, which every service gets as LEDGER_URL.
                  properties:
                    store:
                      type: string
                      enum:
                        - database
                      description: Where the logs are stored, which is always the application's database.
                backup:
                  type: object
                  required:
                    - to
                  description: Continuous backups, from which any time can be restored.
                  properties:
                    to:
                      type: string
                      pattern: ^((s3:\/\/|gs:\/\/|azure:\/\/[a-z0-9]{3,24}\/)[a-zA-Z0-9][a-zA-Z0-9._-]{1,254}(\/[A-Za-z0-9_=-][A-Za-z0-9._=-]*)*\/?|[^:~][^:]*)$
                      maxLength: 800
                      description: A folder, which is a volume on Kubernetes, or a URL with s3://, gs:// or azure://.
                    endpoint:
                      type: string
                      pattern: ^https?:\/\/[A-Za-z0-9.:[\]-]+(\/[A-Za-z0-9._/-]*)?$
                      maxLength: 500
                      description: The URL of the store, unless it is Amazon's, Google's or Azure's usual one.
                    region:
                      type: string
                      pattern: ^[A-Za-z0-9-]+$
                      maxLength: 100
                      description: The bucket's region, by default AWS_REGION or us-east-1.
                    secret:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The secret with the store's credentials. Without it, the cloud identity is used.
                    proxy:
                      type: string
                      pattern: ^https?:\/\/[A-Za-z0-9.:[\]-]+\/?$
                      maxLength: 300
                      description: The proxy through which the store is reached, on a machine by default HTTPS_PROXY.
                    ca:
                      type: string
                      pattern: ^(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----\s*)+$
                      maxLength: 20000
                      description: A private certificate authority that has signed the store's certificate, in PEM.
                    interval:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How often new writes are archived, by default 400ms. A disaster loses the writes of that long.
                    keep:
                      type: string
                      pattern: ^[1-9][0-9]{0,4}(d|h|m|s)$
                      maxLength: 6
                      description: "How far back any time can be restored. Default: 30d."
                    schedule:
                      type: string
                      pattern: ^(@[a-z]+|\S+([ \t]+\S+){4})$
                      maxLength: 100
                      description: "When base backups are taken, as a cron schedule in UTC. Default: 0 3 * * *."
                    snapshots:
                      type: string
                      pattern: ^(@[a-z]+|\S+([ \t]+\S+){4})$
                      maxLength: 100
                      description: When volumes are backed up, as a cron schedule in UTC. By default, each change is within 30 s.
                    verify:
                      type: string
                      pattern: ^(@[a-z]+|\S+([ \t]+\S+){4})$
                      maxLength: 100
                      description: When a restore is compared with the live data, as a cron schedule in UTC.
                    encrypt:
                      type: array
                      maxItems: 20
                      description: The age public keys that everything is encrypted to. Without them, only the secrets are encrypted.
                      items:
                        type: string
                        pattern: ^age1[a-z0-9]+$
                        maxLength: 4000
                        description: One public key, as age-keygen prints it.
                    userSecrets:
                      type: boolean
                      description: Whether the secrets from `holdfast secret set` are backed up, encrypted. By default they are.
                    site:
                      type: object
                      description: Makes this one of several sites. One writes the archive, and the others follow it.
                      properties:
                        url:
                          type: string
                          pattern: ^https?:\/\/([A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:]+\])(:[0-9]{1,5})?\/?$
                          maxLength: 300
                          description: Where the other sites forward requests to while this one is the primary site.
                        delay:
                          type: string
                          pattern: ^[1-9][0-9]{0,4}(d|h|m|s)$
                          maxLength: 6
                          description: How far this site stays behind on purpose while it is a replica.
                    storage:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: The initial size of a folder's volume on Kubernetes, by default twice that of what it backs up.
                    storageClass:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The storage class of a folder's volume on Kubernetes, by default the cluster's.
                    scratch:
                      type: string
                      enum:
                        - volume
                        - node
                      description: Where restores run on Kubernetes, by default on a volume if the cluster provisions those.
                    serviceAccountAnnotations:
                      type: object
                      maxProperties: 20
                      description: Annotations that give the backup pod's service account a cloud identity on Kubernetes.
                      additionalProperties:
                        type: string
                        maxLength: 2000
                        description: The annotation's value.
                      x-kubernetes-validations:
                        - rule: self.all(key, key.matches(r'^[A-Za-z0-9][A-Za-z0-9./_-]*$') && size(key) <= 316)
                          message: each name in this map must match ^[A-Za-z0-9][A-Za-z0-9./_-]*$ and have at most 316 characters
                notify:
                  type: object
                  description: Who is told about problems that affect users or backups.
                  properties:
                    webhook:
                      type: object
                      description: The source of a URL that gets a JSON message when a problem begins, and when it ends.
                      properties:
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The name of a variable in the calling shell.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: A file with the value, relative to the folder of holdfast.yaml.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the Secret or ConfigMap, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of from, file, secret together with key
                    heartbeat:
                      type: object
                      description: The source of a URL that is called every minute, but only while all is well.
                      properties:
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The name of a variable in the calling shell.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: A file with the value, relative to the folder of holdfast.yaml.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the value under `key`, or on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the Secret or ConfigMap, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of from, file, secret together with key
                maintenance:
                  type: object
                  description: What users get during `holdfast maintenance on`.
                  properties:
                    page:
                      type: object
                      description: The page that users get, by default a plain notice.
                      properties:
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: An HTML file, relative to the folder of holdfast.yaml.
                        value:
                          type: string
                          maxLength: 32000
                          description: The HTML itself.
                      x-kubernetes-validations:
                        - rule: "[has(self.file), has(self.value)].exists_one(fits, fits)"
                          message: must have exactly one of file, value
                    retryAfter:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: The value of the Retry-After header, by default 5m.
                    allow:
                      type: array
                      maxItems: 50
                      description: The clients that still reach the application.
                      items:
                        type: string
                        pattern: ^[0-9A-Fa-f.:]+(\/[0-9]{1,3})?$
                        maxLength: 50
                        description: An IP address or a CIDR network.
                    whenUnavailable:
                      type: boolean
                      description: Whether the page also replaces the router's own 503, when no instance can take a request.
                logs:
                  type: object
                  description: The log files of the processes.
                  properties:
                    size:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "The size limit of each log file on a machine. Default: 10Mi."
                smoke:
                  type: array
                  maxItems: 20
                  description: The requests that `holdfast smoke` and `helm test` send, in this order.
                  items:
                    type: object
                    required:
                      - path
                    description: One request through the router, with its expected status.
                    properties:
                      method:
                        type: string
                        enum:
                          - GET
                          - HEAD
                          - POST
                          - PUT
                          - PATCH
                          - DELETE
                        description: "The HTTP method. Default: GET."
                      path:
                        type: string
                        pattern: ^\/[!-~]*$
                        maxLength: 1000
                        description: The path, with a query if there is one.
                      headers:
                        type: object
                        maxProperties: 200
                        description: The request headers.
                        additionalProperties:
                          type: string
                          pattern: ^[!-~]([ -~]*[!-~])?$
                          maxLength: 4000
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^[A-Za-z][A-Za-z0-9-]*$') && size(key) <= 100)
                            message: each name in this map must match ^[A-Za-z][A-Za-z0-9-]*$ and have at most 100 characters
                      body:
                        type: string
                        maxLength: 10000
                        description: The request body.
                      status:
                        type: integer
                        minimum: 200
                        maximum: 599
                        description: "The expected response status. Default: 200."
                imagePullSecrets:
                  type: array
                  maxItems: 20
                  description: The Kubernetes Secrets with registry credentials, for all pods.
                  items:
                    type: object
                    required:
                      - name
                    description: One Secret of type dockerconfigjson.
                    properties:
                      name:
                        type: string
                        pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                        maxLength: 253
                        description: The name of the Secret.
                nodeSelector:
                  type: object
                  maxProperties: 50
                  description: The labels that a Kubernetes node must have.
                  additionalProperties:
                    type: string
                    pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                    maxLength: 63
                    description: The value of one label.
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                      message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                tolerations:
                  type: array
                  maxItems: 20
                  description: The taints that the pods tolerate.
                  items:
                    type: object
                    description: One Kubernetes toleration.
                    properties:
                      key:
                        type: string
                        pattern: ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$
                        maxLength: 317
                        description: The taint's key.
                      operator:
                        type: string
                        enum:
                          - Equal
                          - Exists
                        description: Whether the value must be equal (the default), or the key only exist.
                      value:
                        type: string
                        pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                        maxLength: 63
                        description: The taint's value.
                      effect:
                        type: string
                        enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                        description: The taint's effect, by default any.
                      tolerationSeconds:
                        type: integer
                        minimum: 0
                        maximum: 2000000000
                        description: How long a NoExecute taint is tolerated.
                affinity:
                  type: object
                  description: The pods' affinity, as in a Kubernetes pod.
                  x-kubernetes-preserve-unknown-fields: true
                priorityClassName:
                  type: string
                  pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                  maxLength: 253
                  description: The pods' PriorityClass.
                podAnnotations:
                  type: object
                  maxProperties: 200
                  description: Further annotations of the pods.
                  additionalProperties:
                    type: string
                    maxLength: 10000
                    description: The value of one annotation.
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                      message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                podLabels:
                  type: object
                  maxProperties: 50
                  description: Further labels of the pods.
                  additionalProperties:
                    type: string
                    pattern: ^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$
                    maxLength: 63
                    description: The value of one label.
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                      message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                serviceAccount:
                  type: string
                  pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                  maxLength: 253
                  description: An existing ServiceAccount for the pods, whose token they get.
                resources:
                  type: object
                  description: The default Kubernetes resources of the services and the database.
                  properties:
                    cpu:
                      type: string
                      pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                      description: The CPU request, in cores or millicores.
                    memory:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: The memory request, which is also the limit unless `limits` has one.
                    limits:
                      type: object
                      description: The limits, which must not be below the requests.
                      properties:
                        cpu:
                          type: string
                          pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                          description: The CPU limit, by default none.
                        memory:
                          type: string
                          pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                          description: The memory limit.
                networkPolicy:
                  type: object
                  description: Who may connect to the pods on Kubernetes.
                  properties:
                    enabled:
                      type: boolean
                      description: Whether the App has NetworkPolicies; by default it does.
                    monitoringNamespaces:
                      type: array
                      maxItems: 10
                      description: The namespaces whose pods may scrape metrics.
                      items:
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxLength: 63
                        description: One namespace.
                environments:
                  type: object
                  maxProperties: 50
                  description: Named clusters and namespaces, for `holdfast deploy NAME`.
                  additionalProperties:
                    type: object
                    required:
                      - context
                    description: One place that the application is deployed to.
                    properties:
                      context:
                        type: string
                        pattern: \S
                        maxLength: 500
                        description: The cluster's kubeconfig context, or . for the current one.
                      namespace:
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxLength: 63
                        description: The namespace, by default the context's own.
                      registry:
                        type: string
                        pattern: ^[A-Za-z0-9][A-Za-z0-9._:/-]*$
                        maxLength: 200
                        description: Where `deploy` pushes the images that it builds.
                      values:
                        type: array
                        maxItems: 10
                        description: The files that are merged over this one, in order.
                        items:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: One file, relative to the folder of holdfast.yaml.
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 40)
                      message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 40 characters
                acknowledge:
                  type: array
                  maxItems: 100
                  description: Hides each warning about a table that contains one of these texts from `status` and the dashboard.
                  items:
                    type: string
                    pattern: \S
                    maxLength: 500
                    description: A part of a warning.
                testing:
                  type: boolean
                  description: Whether `holdfast capacity` and `holdfast drill` may run without `--yes`.
                paused:
                  type: boolean
                  description: "Whether reconciliation on Kubernetes is suspended. Default: false."
              x-kubernetes-validations:
                - rule: self.services.all(service, size(self.name) + size(service) <= 45)
                  message: the name of the application and that of a service have at most 45 characters together
                - rule: has(self.routes) || self.services.filter(name, (!has(self.services[name].port) || type(self.services[name].port) == int) && (!has(self.services[name].protocol) || self.services[name].protocol != 'tcp')).size() <= 1
                  message: "routes: missing; with several services say which gets which path"
                - rule: "!has(self.routes) || self.routes.all(path, self.routes[path] in self.services && (!has(self.services[self.routes[path]].port) || type(self.services[self.routes[path]].port) == int) && (!has(self.services[self.routes[path]].protocol) || self.services[self.routes[path]].protocol != 'tcp'))"
                  message: "routes: each path must lead to one of the services that listen"
                - rule: "!has(self.migrations) || has(self.database)"
                  message: "migrations: there is no database to migrate"
                - rule: "!has(self.ledger) || has(self.database)"
                  message: "ledger: there is no database to store it in"
                - rule: "!has(self.ledger) || !('ledger' in self.services)"
                  message: a service cannot be called ledger when the application has a ledger
                - rule: "!has(self.backup) || has(self.database) && self.database.topology != 'external'"
                  message: "backup: there is no database that Holdfast manages"
                - rule: "!has(self.backup) || !('backup' in self.services)"
                  message: a service cannot be called backup when the application has backups
            status:
              type: object
              description: What the controller observes and does.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The generation of the App that the rest of the status describes.
                observedRecreate:
                  type: string
                  description: The annotation holdfast.dev/recreate that the rest of the status describes.
                controllerVersion:
                  type: string
                  description: The version of Holdfast that has written this status.
                conditions:
                  type: array
                  description: Ready, Reconciling and Stalled as kstatus defines them, and further conditions.
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    description: One condition.
                    properties:
                      type:
                        type: string
                        description: Which condition this is.
                        maxLength: 316
                      status:
                        type: string
                        description: Whether it holds.
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                      observedGeneration:
                        type: integer
                        format: int64
                        description: The generation that this condition describes.
                        minimum: 0
                      lastTransitionTime:
                        type: string
                        description: When the status last changed.
                        format: date-time
                      reason:
                        type: string
                        description: Why, in one word.
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        type: string
                        description: What happened, and what to do.
                        maxLength: 32768
                    required:
                      - type
                      - status
                      - lastTransitionTime
                      - reason
                      - message
                stalledBecause:
                  type: string
                  description: The message of Stalled with the output that it leaves out, which may have values from rows.
                name:
                  type: string
                  description: The name of the application.
                url:
                  type: string
                  description: The URL at which users reach it.
                  nullable: true
                state:
                  type: string
                  description: ready, changing or failing.
                idle:
                  type: string
                  description: Why no service, job or ledger runs here, if none is meant to.
                maintenance:
                  type: object
                  description: It is present while maintenance is on.
                  properties:
                    since:
                      type: integer
                      format: int64
                      description: When it was turned on, in ms since the epoch.
                    bypass:
                      type: string
                      description: The path of the link that lets a browser through.
                    pending:
                      type: array
                      items:
                        type: string
                        description: What still runs or serves. Maintenance is in effect once nothing does.
                      x-kubernetes-list-type: atomic
                notify:
                  type: object
                  description: The notifications, if the application has them.
                  properties:
                    problem:
                      type: string
                      description: Why messages or heartbeats are not delivered.
                    test:
                      type: object
                      description: The result of the last `holdfast notify test`.
                      properties:
                        id:
                          type: string
                          description: Identifies the request.
                        ok:
                          type: boolean
                          description: Whether every URL that was called has accepted the call.
                        results:
                          type: array
                          items:
                            type: string
                            description: What happened for one URL.
                          x-kubernetes-list-type: atomic
                lastRelease:
                  type: object
                  description: What users saw during the last release. A restart of the controller clears it.
                  properties:
                    since:
                      type: integer
                      format: int64
                      description: When the release began, in ms since the epoch.
                    state:
                      type: string
                      description: running, watching (it is ready, and the verdict waits for more requests) or ended.
                    services:
                      type: array
                      items:
                        type: object
                        description: One service that had traffic.
                        properties:
                          name:
                            type: string
                            description: The name of the service.
                          verdict:
                            type: string
                            description: passed, unjudged (too few requests, or it was down before), suspect (worse, but not proven) or worse.
                          during:
                            type: object
                            description: Its traffic during the release.
                            properties:
                              responses:
                                type: integer
                                format: int64
                                description: How many requests got a response.
                              errors:
                                type: integer
                                format: int64
                                description: How many of those failed, with a status of 500 or more.
                              rejected:
                                type: integer
                                format: int64
                                description: How many got a status from 400 to 499.
                              pages:
                                type: integer
                                format: int64
                                description: How many got the maintenance page of a release without overlap.
                              cut:
                                type: integer
                                format: int64
                                description: How many were cut off before they had ended.
                          before:
                            type: object
                            description: Its traffic just before the release.
                            properties:
                              responses:
                                type: integer
                                format: int64
                                description: How many requests got a response.
                              errors:
                                type: integer
                                format: int64
                                description: How many of those failed, with a status of 500 or more.
                              rejected:
                                type: integer
                                format: int64
                                description: How many got a status from 400 to 499.
                              pages:
                                type: integer
                                format: int64
                                description: How many got the maintenance page of a release without overlap.
                              cut:
                                type: integer
                                format: int64
                                description: How many were cut off before they had ended.
                      x-kubernetes-list-type: atomic
                    gap:
                      type: string
                      description: Why some requests were not counted.
                services:
                  type: array
                  items:
                    type: object
                    description: One service.
                    properties:
                      name:
                        type: string
                        description: The name of the service.
                      stateful:
                        type: boolean
                        description: Whether it keeps its users' sessions in memory.
                      sharesSessions:
                        type: boolean
                        description: Whether its affinity is only preferred, so that no session ends with an instance.
                      wanted:
                        type: integer
                        format: int64
                        description: The desired number of instances.
                      ready:
                        type: integer
                        format: int64
                        description: The number of ready instances.
                      held:
                        type: string
                        description: Why this worker has no instances.
                      epoch:
                        type: integer
                        format: int64
                        description: The epoch of its owner table.
                      copies:
                        type: object
                        description: "With handoff: whether every session has a replica."
                        properties:
                          alone:
                            type: integer
                            format: int64
                            description: Slots without a backup owner.
                          incomplete:
                            type: integer
                            format: int64
                            description: Slots whose backup owner is still receiving their sessions.
                          pending:
                            type: integer
                            format: int64
                            description: Sessions with a change that the backup owner does not have yet.
                          silent:
                            type: array
                            items:
                              type: string
                              description: An unresponsive instance.
                            x-kubernetes-list-type: atomic
                      lost:
                        type: object
                        description: The last loss of sessions. It is reported for one day.
                        properties:
                          slots:
                            type: integer
                            format: int64
                            description: How many slots lost their sessions.
                          epoch:
                            type: integer
                            format: int64
                            description: The epoch of the owner table that continued without them.
                          at:
                            type: integer
                            format: int64
                            description: When it happened, in ms since the epoch.
                          reason:
                            type: string
                            description: Why they were lost.
                      rollout:
                        type: object
                        description: A canary release that is in progress or was aborted.
                        properties:
                          state:
                            type: string
                            description: starting, serving, paused, promoted or aborted.
                          share:
                            type: integer
                            format: int64
                            description: The percentage of the users that the new version gets.
                          steps:
                            type: array
                            items:
                              type: integer
                              format: int64
                              description: The percentage of a step.
                            x-kubernetes-list-type: atomic
                          since:
                            type: integer
                            format: int64
                            description: When this step began, in ms since the epoch.
                          stage:
                            type: string
                            description: Identifies this step of this release.
                          message:
                            type: string
                            description: What it waits for, or why it was aborted.
                          preview:
                            type: string
                            description: The request header that selects the new version.
                          stable:
                            type: object
                            description: The old version.
                            properties:
                              instances:
                                type: array
                                items:
                                  type: string
                                  description: The name of an instance.
                                x-kubernetes-list-type: atomic
                              requests:
                                type: integer
                                format: int64
                                description: How many of its requests were compared in this step.
                              errors:
                                type: integer
                                format: int64
                                description: How many of those failed.
                              p50:
                                type: integer
                                format: int64
                                description: The median of its response times, in ms.
                              p95:
                                type: integer
                                format: int64
                                description: The p95 of its response times, in ms.
                              p99:
                                type: integer
                                format: int64
                                description: The p99 of its response times, in ms.
                          canary:
                            type: object
                            description: The new version.
                            properties:
                              instances:
                                type: array
                                items:
                                  type: string
                                  description: The name of an instance.
                                x-kubernetes-list-type: atomic
                              requests:
                                type: integer
                                format: int64
                                description: How many of its requests were compared in this step.
                              errors:
                                type: integer
                                format: int64
                                description: How many of those failed.
                              p50:
                                type: integer
                                format: int64
                                description: The median of its response times, in ms.
                              p95:
                                type: integer
                                format: int64
                                description: The p95 of its response times, in ms.
                              p99:
                                type: integer
                                format: int64
                                description: The p99 of its response times, in ms.
                      verdicts:
                        type: array
                        description: The steps of its last canary that have ended. They are reported until the next release.
                        items:
                          type: object
                          description: How one step ended.
                          properties:
                            share:
                              type: integer
                              format: int64
                              description: The percentage of the step.
                            since:
                              type: integer
                              format: int64
                              description: When it began, in ms since the epoch.
                            outcome:
                              type: string
                              description: passed, unjudged or failed.
                            reason:
                              type: string
                              description: The figures, or why it was not judged.
                        x-kubernetes-list-type: atomic
                      instances:
                        type: array
                        items:
                          type: object
                          description: One instance.
                          properties:
                            id:
                              type: string
                              description: The name of the instance, which is the name of its pod on a cluster.
                            state:
                              type: string
                              description: starting, ready, unready, leaving, stopping or dead.
                            pid:
                              type: integer
                              format: int64
                              description: The process id, on a machine.
                              nullable: true
                            address:
                              type: string
                              description: The host and port that it listens on. It is empty for a worker.
                            incarnation:
                              type: string
                              description: The run id, which changes with every restart.
                            since:
                              type: integer
                              format: int64
                              description: When it entered this state, in ms since the epoch.
                            failures:
                              type: integer
                              format: int64
                              description: How often it has crashed in a row.
                            failed:
                              type: boolean
                              description: Whether the desired revision has failed in this instance.
                            outdated:
                              type: boolean
                              description: It is set if the instance does not run the desired revision.
                            share:
                              type: number
                              description: The share of the users that it owns, from 0 to 1.
                            warm:
                              type: number
                              description: "While it warms up: the fraction of its full share that it has."
                            sessions:
                              type: integer
                              format: int64
                              description: How many sessions it has. On a cluster this may be off by a fifth.
                            pinned:
                              type: integer
                              format: int64
                              description: "While it drains: how many users it still has."
                            leaveBy:
                              type: integer
                              format: int64
                              description: When its drain times out, in ms since the epoch.
                            problem:
                              type: string
                              description: What is wrong.
                            node:
                              type: string
                              description: The node that it runs on.
                        x-kubernetes-list-type: atomic
                  x-kubernetes-list-type: atomic
                jobs:
                  type: array
                  items:
                    type: object
                    description: One scheduled job.
                    properties:
                      name:
                        type: string
                        description: The name of the job.
                      schedule:
                        type: string
                        description: Its cron schedule.
                      timeZone:
                        type: string
                        description: The time zone of the schedule.
                      state:
                        type: string
                        description: scheduled, starting, running or held.
                      held:
                        type: string
                        description: Why no run may start.
                      next:
                        type: integer
                        format: int64
                        description: The next tick, which is in the past if a run is overdue, in ms since the epoch.
                      running:
                        type: object
                        description: The run in progress.
                        properties:
                          id:
                            type: string
                            description: The run's id, which is the name of its Job on a cluster.
                          manual:
                            type: boolean
                            description: Whether `holdfast job run` started it.
                          startedAt:
                            type: integer
                            format: int64
                            description: When it started, in ms since the epoch.
                          problem:
                            type: string
                            description: Why it makes no progress.
                      last:
                        type: object
                        description: The last run that has ended.
                        properties:
                          id:
                            type: string
                            description: The run's id, which is the name of its Job on a cluster.
                          manual:
                            type: boolean
                            description: Whether `holdfast job run` started it.
                          startedAt:
                            type: integer
                            format: int64
                            description: When it started, in ms since the epoch.
                          endedAt:
                            type: integer
                            format: int64
                            description: When it ended, in ms since the epoch.
                          succeeded:
                            type: boolean
                            description: Whether the command exited with 0 in time.
                          outcome:
                            type: string
                            description: How it ended, such as exit code 1.
                  x-kubernetes-list-type: atomic
                database:
                  type: object
                  description: The database, as the services see it.
                  properties:
                    topology:
                      type: string
                      description: single, replication, galera, external or none.
                    state:
                      type: string
                      description: Its current state, such as starting, ready or failed.
                    address:
                      type: string
                      description: The host and port that it listens on.
                    pid:
                      type: integer
                      format: int64
                      description: The process id, on a machine.
                    problem:
                      type: string
                      description: What is wrong.
                    members:
                      type: array
                      items:
                        type: object
                        description: One database server.
                        properties:
                          id:
                            type: string
                            description: The name of the server.
                          role:
                            type: string
                            description: primary or replica.
                          state:
                            type: string
                            description: Its current state, such as starting, ready or failed.
                          address:
                            type: string
                            description: The host and port that it listens on.
                          pid:
                            type: integer
                            format: int64
                            description: The process id, on a machine.
                          problem:
                            type: string
                            description: What is wrong.
                          gtid:
                            type: string
                            description: Its replication position.
                          behind:
                            type: integer
                            format: int64
                            description: A replica's lag in seconds.
                          warnings:
                            type: array
                            items:
                              type: string
                              description: Something that works for now but needs attention.
                            x-kubernetes-list-type: atomic
                      x-kubernetes-list-type: atomic
                    comparison:
                      type: object
                      description: "With several servers: whether they have the same definitions and rows."
                      properties:
                        state:
                          type: string
                          description: equal, comparing, differs, repairing or failed.
                        comparedAt:
                          type: integer
                          format: int64
                          description: When all tables were last compared, in ms since the epoch.
                        progress:
                          type: object
                          description: The comparison that is running.
                          properties:
                            reason:
                              type: string
                              description: schema-change, first, schedule or request.
                            done:
                              type: integer
                              format: int64
                              description: How many tables are compared.
                            total:
                              type: integer
                              format: int64
                              description: How many tables are to be compared.
                            table:
                              type: string
                              description: The table that is being compared.
                            rows:
                              type: integer
                              format: int64
                              description: How many of its rows are compared.
                        unverified:
                          type: array
                          items:
                            type: string
                            description: A server with tables that have yet to be compared.
                          x-kubernetes-list-type: atomic
                        differences:
                          type: array
                          items:
                            type: object
                            description: One difference between a server and the primary.
                            properties:
                              server:
                                type: string
                                description: The server that differs from the primary.
                              table:
                                type: string
                                description: The table, or the view, routine, trigger or event, as schema.name.
                              kind:
                                type: string
                                description: rows or definition.
                              range:
                                type: string
                                description: The keys of the differing rows. It is absent for a table without a key.
                          x-kubernetes-list-type: atomic
                        repairing:
                          type: string
                          description: The server that is being re-cloned.
                        repaired:
                          type: array
                          items:
                            type: object
                            description: The last repair of one server.
                            properties:
                              server:
                                type: string
                                description: The server that was re-cloned from the primary.
                              kept:
                                type: string
                                description: The folder on that server with the data that it had before.
                              at:
                                type: integer
                                format: int64
                                description: When it happened, in ms since the epoch.
                          x-kubernetes-list-type: atomic
                        skipped:
                          type: array
                          items:
                            type: object
                            description: A table whose rows were not compared.
                            properties:
                              table:
                                type: string
                                description: The table, as schema.name.
                              reason:
                                type: string
                                description: Why its rows were not compared.
                          x-kubernetes-list-type: atomic
                        problem:
                          type: string
                          description: Why the last comparison or repair did not finish.
                    failedOverFrom:
                      type: string
                      description: "For a few minutes after a failover: the primary that failed."
                    failedOverAt:
                      type: integer
                      format: int64
                      description: When that failover happened, in ms since the epoch.
                    switchingTo:
                      type: string
                      description: "During a switchover: the server that becomes the primary."
                    commitsAlone:
                      type: boolean
                      description: It is set if writes do not wait for a replica.
                migrations:
                  type: object
                  description: The schema migrations.
                  properties:
                    state:
                      type: string
                      description: none, unknown, running, retry, held or applied.
                    applied:
                      type: integer
                      format: int64
                      description: How many files are applied.
                    pending:
                      type: integer
                      format: int64
                      description: How many files are not applied yet.
                    problem:
                      type: string
                      description: What is wrong.
                    contract:
                      type: object
                      description: The active release's contract migrations, which wait until no older instance is left.
                      properties:
                        state:
                          type: string
                          description: pending, running, held or applied.
                        files:
                          type: array
                          items:
                            type: string
                            description: The name of a migration file.
                          x-kubernetes-list-type: atomic
                        reason:
                          type: string
                          description: What it waits for, or what went wrong and how to fix it.
                ledger:
                  type: object
                  description: The ledger, if the application has one.
                  properties:
                    state:
                      type: string
                      description: Its current state, such as starting, ready or failed.
                    address:
                      type: string
                      description: The host and port that it listens on.
                    pid:
                      type: integer
                      format: int64
                      description: The process id, on a machine.
                    problem:
                      type: string
                      description: What is wrong.
                backup:
                  type: object
                  description: The backups, if the application has them.
                  properties:
                    state:
                      type: string
                      description: starting, preparing (a base backup is still needed), ready or failed.
                    to:
                      type: string
                      description: Where the backups go.
                    from:
                      type: integer
                      format: int64
                      description: The earliest time that can be restored without a gap since, in ms since the epoch.
                    until:
                      type: integer
                      format: int64
                      description: The latest time that can be restored, in ms since the epoch.
                    lastBase:
                      type: integer
                      format: int64
                      description: When the last base backup was finished, in ms since the epoch.
                    lastSnapshot:
                      type: integer
                      format: int64
                      description: The time before which every file of the volumes is backed up, in ms since the epoch.
                    verified:
                      type: integer
                      format: int64
                      description: When a restore was last found equal to the live database, in ms since the epoch.
                    restored:
                      type: integer
                      format: int64
                      description: When a test restore last worked, whether or not it was compared, in ms since the epoch.
                    inexact:
                      type: object
                      description: A schema change whose values a restore cannot reproduce until the next base backup.
                      properties:
                        table:
                          type: string
                          description: The table that it changed.
                        since:
                          type: integer
                          format: int64
                          description: When it ran, in ms since the epoch.
                    omitted:
                      type: array
                      description: The tables that a restore cannot bring back.
                      items:
                        type: string
                        description: One table, and what to do about it.
                      x-kubernetes-list-type: atomic
                    gap:
                      type: string
                      description: The most recent period within the archive that cannot be restored, and why.
                    site:
                      type: object
                      description: "With `backup.site`: the role of this site."
                      properties:
                        role:
                          type: string
                          description: primary, replica, or unknown until the store has responded.
                        state:
                          type: string
                          description: "Of a replica: starting, following, seeding (it needs a base backup), leaving (it was the primary), released (no site is), or diverged."
                        primaryUrl:
                          type: string
                          description: Where a replica forwards requests to.
                        archivedUntil:
                          type: integer
                          format: int64
                          description: When the primary site last wrote to the archive, in ms since the epoch.
                        rowsUntil:
                          type: integer
                          format: int64
                          description: The time before which a replica has every row, in ms since the epoch.
                        filesUntil:
                          type: integer
                          format: int64
                          description: The time before which it has every file, in ms since the epoch.
                        pending:
                          type: integer
                          format: int64
                          description: The archived transactions that it has yet to apply.
                        delay:
                          type: integer
                          format: int64
                          description: How far it stays behind on purpose, in ms.
                    progress:
                      type: string
                      description: Long work that is in progress.
                    pid:
                      type: integer
                      format: int64
                      description: The process id, on a machine.
                    problem:
                      type: string
                      description: What is wrong.
                    secretsLost:
                      type: integer
                      format: int64
                      description: When generated secrets were found missing and generated again, in ms since the epoch.
                    keyExported:
                      type: boolean
                      description: Whether the backup key has been exported. It is absent if `backup.encrypt` names other keys.
                router:
                  type: object
                  description: The router.
                  properties:
                    state:
                      type: string
                      description: Its current state, such as starting, ready or failed.
                    pid:
                      type: integer
                      format: int64
                      description: The process id, on a machine.
                    problem:
                      type: string
                      description: What is wrong.
                waiting:
                  type: array
                  items:
                    type: object
                    description: Something that is not ready yet.
                    properties:
                      part:
                        type: string
                        description: A component, a service or an instance.
                      reason:
                        type: string
                        description: What it waits for.
                  x-kubernetes-list-type: atomic
                unresponsive:
                  type: array
                  items:
                    type: object
                    description: One of Holdfast's own processes that does not respond. It is replaced if it hangs.
                    properties:
                      part:
                        type: string
                        description: The process, or on a cluster its pod.
                      component:
                        type: string
                        description: The component that it belongs to, or controller.
                      reason:
                        type: string
                        description: What does not respond, and what is known of the cause.
                  x-kubernetes-list-type: atomic
                refusedPods:
                  type: array
                  items:
                    type: object
                    description: A pod that Kubernetes does not create, and its words.
                    properties:
                      part:
                        type: string
                        description: A component, a service or an instance.
                      reason:
                        type: string
                        description: What it waits for.
                  x-kubernetes-list-type: atomic
                acknowledge:
                  type: array
                  items:
                    type: string
                    description: A part of a standing warning that the user has accepted.
                  x-kubernetes-list-type: atomic
                volumeProblem:
                  type: string
                  description: Why a volume does not have the requested size or class.
                volumesWithoutBackup:
                  type: array
                  items:
                    type: string
                    description: The name of a volume, if the application has no backups.
                  x-kubernetes-list-type: atomic
                silentNodes:
                  type: array
                  items:
                    type: string
                    description: A node that has pods of the App, and does not answer.
                  x-kubernetes-list-type: atomic
                redundancy:
                  type: array
                  items:
                    type: string
                    description: A warning about pods that are missing or share a node, blocked probes or a slow API server.
                  x-kubernetes-list-type: atomic
              default:
                observedGeneration: 0
          x-kubernetes-validations:
            - rule: self.metadata.name == self.spec.name
              message: metadata.name must be the name of the application, spec.name
{{- end }}
