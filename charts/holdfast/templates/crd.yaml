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
                      run:
                        type: string
                        pattern: \S
                        maxLength: 100000
                        description: The command that starts one instance on a machine, where the file is; it listens on HOST and PORT.
                      image:
                        type: string
                        pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                        maxLength: 500
                        description: The image that an instance is started from on a cluster.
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
                              description: The value itself; for what is no secret.
                            from:
                              type: string
                              pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                              maxLength: 250
                              description: The variable of the calling shell that has the value.
                            file:
                              type: string
                              pattern: .
                              maxLength: 4096
                              description: The file that has the value, relative to the folder of this file.
                            secret:
                              type: string
                              pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                              maxLength: 253
                              description: The secret that has the value under `key`; on a machine the folder .holdfast/secrets/SECRET.
                            key:
                              type: string
                              pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                              maxLength: 253
                              description: The key inside the secret, or the variable of the other service.
                            generate:
                              type: integer
                              minimum: 16
                              maximum: 1024
                              description: A random value of so many bytes, made once and kept.
                            service:
                              type: string
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              maxLength: 40
                              description: The service that has the same value, under `key` or the same name.
                          x-kubernetes-validations:
                            - rule: "[(has(self.value) && !(has(self.key))), (has(self.generate) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key)), has(self.service)].exists_one(fits, fits)"
                              message: must have exactly one of value, generate, from, file, secret together with key, service
                            - rule: "!has(self.from) && !has(self.file)"
                              message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                        x-kubernetes-validations:
                          - rule: self.all(key, key.matches(r'^[A-Za-z_][A-Za-z0-9_]*$') && size(key) <= 250)
                            message: each name in this map must match ^[A-Za-z_][A-Za-z0-9_]*$ and have at most 250 characters
                          - rule: self.all(name, !(name in ['PORT', 'HOST', 'DATABASE_URL', 'INSTANCE', 'ROUTER_URL']))
                            message: PORT, HOST, DATABASE_URL, INSTANCE, ROUTER_URL are given by Holdfast itself
                      port:
                        type: string
                        enum:
                          - none
                        description: none for a worker, which listens to nobody and is asked nothing.
                      health:
                        type: object
                        description: How an instance is asked whether it can take users.
                        properties:
                          ready:
                            type: string
                            pattern: ^\/[!-~]*$
                            maxLength: 1000
                            description: "The path that answers 2xx when an instance can take users. Default: /ready."
                          live:
                            type: string
                            pattern: ^\/[!-~]*$
                            maxLength: 1000
                            description: The path that answers 2xx while an instance is alive.
                          start:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long an instance may take until it is ready. Default: 30s."
                          timeout:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: How long one answer may take; 2s, and on a cluster 5s once it has been ready.
                          headers:
                            type: object
                            maxProperties: 10
                            description: What these questions carry, for a service that answers only under its own name or only to HTTPS.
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
                        description: For a service that keeps the sessions of its users in memory.
                        properties:
                          key:
                            type: object
                            description: What names the user in a request.
                            properties:
                              header:
                                type: string
                                pattern: ^[A-Za-z][A-Za-z0-9-]*$
                                maxLength: 100
                                description: The request header that names the user.
                              cookie:
                                type: string
                                pattern: ^[A-Za-z0-9._-]+$
                                maxLength: 100
                                description: The cookie that names the user.
                              assign:
                                type: boolean
                                description: Whether the router gives the cookie, at random, to users without it.
                              query:
                                type: string
                                pattern: ^[A-Za-z0-9._-]+$
                                maxLength: 100
                                description: The parameter behind the ? that names the user.
                              path:
                                type: integer
                                minimum: 1
                                maximum: 20
                                description: "The segment of the whole path that names the user: 2 is ann in /users/ann/orders."
                            x-kubernetes-validations:
                              - rule: "[(has(self.header) && !(has(self.assign))), (has(self.query) && !(has(self.assign))), (has(self.path) && !(has(self.assign))), has(self.cookie)].exists_one(fits, fits)"
                                message: must have exactly one of header, query, path, cookie
                          table:
                            type: string
                            enum:
                              - steady
                              - maglev
                              - ring
                              - rendezvous
                            description: "How users are assigned to instances. Default: steady."
                          idle:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long a session lives unused. Default: 15m."
                          drain:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long a leaving instance may keep its users. Default: 10m."
                          warmup:
                            type: string
                            pattern: ^[0-9]{1,9}(ms|s|m|h)$
                            description: "How long a new instance takes until it has its full share of new users; with steady, without handoff. Default: 0s."
                          handoff:
                            type: boolean
                            description: "Whether the service speaks the hand-over protocol, so that sessions move and survive a crash. Default: false."
                        x-kubernetes-validations:
                          - rule: "!has(self.handoff) || !self.handoff || !has(self.table) || self.table == 'steady'"
                            message: "table: with handoff it is steady, as a few slots move at a time"
                      changesSchema:
                        type: boolean
                        description: "Whether the service may change the schema of the database itself. Default: false."
                      databaseVariables:
                        type: string
                        enum:
                          - all
                          - url
                        description: url leaves DATABASE_HOST, _PORT, _USER, _PASSWORD and _NAME unset; all without it.
                      resources:
                        type: object
                        description: What one instance takes of a node of the cluster.
                        properties:
                          cpu:
                            type: string
                            pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                            description: The CPU that is reserved for one, in cores or, with m, in thousandths of a core.
                          memory:
                            type: string
                            pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                            description: The memory that is reserved for one, and the most that it may take.
                      instances:
                        type: object
                        description: How many instances run.
                        properties:
                          min:
                            type: integer
                            minimum: 1
                            maximum: 100
                            description: "The least number of instances. Default: 2."
                          max:
                            type: integer
                            minimum: 1
                            maximum: 100
                            description: The greatest number of instances; 10, or min if that is more.
                          cpu:
                            type: string
                            pattern: ^[0-9]{1,3}%$
                            description: The share of resources.cpu above which there are more; on a machine, of a processor.
                          memory:
                            type: string
                            pattern: ^[0-9]{1,3}%$
                            description: "On a cluster: the share of resources.memory (256Mi without it) above which there are more."
                          sessions:
                            type: integer
                            minimum: 1
                            maximum: 1000000
                            description: The users with a session that one instance is to have; above that there are more.
                          requests:
                            type: integer
                            minimum: 1
                            maximum: 1000000
                            description: The requests a second that one instance is to have; above that there are more.
                        x-kubernetes-validations:
                          - rule: "!has(self.max) || self.max >= (has(self.min) ? self.min : 2)"
                            message: max is less than min, which is 2 by default
                      stop:
                        type: string
                        pattern: ^[0-9]{1,9}(ms|s|m|h)$
                        description: "How long an instance may take to end after SIGTERM. Default: 10s."
                    x-kubernetes-validations:
                      - rule: "!has(self.stateful) || !has(self.instances) || !has(self.instances.cpu) && !has(self.instances.memory)"
                        message: "instances: cpu and memory are for stateless services only"
                      - rule: "!has(self.port) || !has(self.health) && !has(self.stateful)"
                        message: "health, stateful: nobody asks a service with port: none"
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(key) <= 40)
                      message: each name in this map must match ^[a-z]([-a-z0-9]*[a-z0-9])?$ and have at most 40 characters
                    - rule: self.all(name, !(name in ['database', 'migrator', 'router', 'routers']))
                      message: a service cannot be called database, migrator, router, routers, which are parts of every application
                routes:
                  type: object
                  minProperties: 1
                  maxProperties: 200
                  description: Which service gets the requests below a path; the longest path wins.
                  additionalProperties:
                    type: string
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    maxLength: 40
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches(r'^\/$|^(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+$') && size(key) <= 200)
                      message: each name in this map must match ^\/$|^(\/[.~-]*[A-Za-z0-9_][A-Za-z0-9._~-]*)+$ and have at most 200 characters
                router:
                  type: object
                  description: Where users reach the application.
                  properties:
                    host:
                      type: string
                      pattern: ^[A-Za-z0-9.:-]+$
                      maxLength: 253
                      description: "The address that the router listens on, on a machine; 0.0.0.0 for all. Default: 127.0.0.1."
                    port:
                      type: integer
                      minimum: 0
                      maximum: 65535
                      description: "The port that the router listens on, on a machine; 0 for any free one. Default: 8080."
                    instances:
                      type: integer
                      minimum: 1
                      maximum: 20
                      description: "How many routers there are on a cluster. Default: 2."
                    service:
                      type: string
                      enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                      description: "How the routers are reached on a cluster: the type of their Service. Default: ClusterIP."
                    nodePort:
                      type: integer
                      minimum: 1
                      maximum: 65535
                      description: The port on each node of the cluster, for NodePort and LoadBalancer.
                    annotations:
                      type: object
                      maxProperties: 200
                      description: Annotations of the routers' Service on a cluster, for the cloud's load balancer.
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
                      description: "For NodePort and LoadBalancer: with Local the routers see the addresses of users."
                    ipFamilyPolicy:
                      type: string
                      enum:
                        - SingleStack
                        - PreferDualStack
                        - RequireDualStack
                      description: Whether the routers' Service has IPv4 and IPv6 addresses, on a cluster with both.
                    trustedProxies:
                      type: array
                      maxItems: 50
                      description: The proxies before the router that are believed who the user is, and nobody else.
                      items:
                        type: string
                        pattern: ^[0-9A-Fa-f.:]+(\/[0-9]{1,3})?$
                        maxLength: 50
                        description: An address, or a network with the length of its prefix.
                    tls:
                      type: object
                      required:
                        - secret
                      description: Lets the routers take HTTPS.
                      properties:
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The secret with `tls.crt` and `tls.key`; on a machine files in `.holdfast/secrets/NAME`.
                        port:
                          type: integer
                          minimum: 0
                          maximum: 65535
                          description: "The port for HTTPS on a machine; 0 for any free one. A cluster has 443. Default: 8443."
                        nodePort:
                          type: integer
                          minimum: 1
                          maximum: 65535
                          description: The port for HTTPS on each node of the cluster, for NodePort and LoadBalancer.
                        redirect:
                          type: boolean
                          description: "Whether users who come by HTTP are sent to HTTPS. Default: true."
                    ingress:
                      type: object
                      required:
                        - host
                      description: An Ingress in front of the routers on a cluster.
                      properties:
                        host:
                          type: string
                          pattern: ^(\*\.)?[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The name under which users reach it.
                        class:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The ingress class; without it the cluster's default.
                        tls:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The Secret with the certificate for `host`.
                        annotations:
                          type: object
                          maxProperties: 200
                          description: Annotations of the Ingress, for its controller.
                          additionalProperties:
                            type: string
                            maxLength: 10000
                            description: The value of one annotation.
                          x-kubernetes-validations:
                            - rule: self.all(key, key.matches(r'^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$') && size(key) <= 317)
                              message: each name in this map must match ^([a-z0-9]([-.a-z0-9]*[a-z0-9])?\/)?[A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?$ and have at most 317 characters
                    resources:
                      type: object
                      description: What one router takes of a node of the cluster.
                      properties:
                        cpu:
                          type: string
                          pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                          description: The CPU that is reserved for one, in cores or, with m, in thousandths of a core.
                        memory:
                          type: string
                          pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                          description: The memory that is reserved for one, and the most that it may take.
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
                  description: The database; every service gets its URL as DATABASE_URL.
                  properties:
                    topology:
                      type: string
                      enum:
                        - single
                        - replication
                        - galera
                        - external
                      description: "single: one MariaDB; replication: with replicas; galera: a Galera cluster; external: your own."
                    instances:
                      type: integer
                      minimum: 2
                      maximum: 9
                      description: How many servers there are with topology replication or galera; 3 without it.
                    withoutReplicas:
                      type: string
                      enum:
                        - wait
                        - write
                      description: Whether writes wait while no replica can acknowledge them, or are made at the primary alone.
                    failoverTimeout:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long the primary of several servers may be unresponsive before a failover; 2s without it.
                    name:
                      type: string
                      pattern: ^[A-Za-z0-9_]+$
                      maxLength: 64
                      description: The name of the database; by default that of the application, with _ for -.
                    memory:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "The memory for cached data (InnoDB buffer pool). Default: 128Mi."
                    storage:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "The size of the volume on a cluster. Default: 10Gi."
                    storageClass:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The storage class of the volume on a cluster; without it the cluster's default.
                    existingSecret:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: A Secret of your own with the passwords on a cluster, a key for each account.
                    resources:
                      type: object
                      description: What the server takes of a node of the cluster.
                      properties:
                        cpu:
                          type: string
                          pattern: ^([0-9]{1,6}m|[0-9]{1,3}(\.[0-9]{1,3})?)$
                          description: The CPU that is reserved for one, in cores or, with m, in thousandths of a core.
                        memory:
                          type: string
                          pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                          description: The memory that is reserved for one, and the most that it may take.
                    url:
                      type: object
                      description: "Where the URL of your own server comes from, for example { from: DATABASE_URL }."
                      properties:
                        value:
                          type: string
                          maxLength: 100000
                          description: The value itself; for what is no secret.
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The variable of the calling shell that has the value.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: The file that has the value, relative to the folder of this file.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The secret that has the value under `key`; on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the secret, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.value) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of value, from, file, secret together with key
                        - rule: "!has(self.from) && !has(self.file)"
                          message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                    replicas:
                      type: object
                      description: Where the URLs of its replicas come from, spaces between them; a backfill waits for those.
                      properties:
                        value:
                          type: string
                          maxLength: 100000
                          description: The value itself; for what is no secret.
                        from:
                          type: string
                          pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                          maxLength: 250
                          description: The variable of the calling shell that has the value.
                        file:
                          type: string
                          pattern: .
                          maxLength: 4096
                          description: The file that has the value, relative to the folder of this file.
                        secret:
                          type: string
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          maxLength: 253
                          description: The secret that has the value under `key`; on a machine the folder .holdfast/secrets/SECRET.
                        key:
                          type: string
                          pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                          maxLength: 253
                          description: The key inside the secret, or the variable of the other service.
                      x-kubernetes-validations:
                        - rule: "[(has(self.value) && !(has(self.key))), (has(self.from) && !(has(self.key))), (has(self.file) && !(has(self.key))), (has(self.secret) && has(self.key))].exists_one(fits, fits)"
                          message: must have exactly one of value, from, file, secret together with key
                        - rule: "!has(self.from) && !has(self.file)"
                          message: "from and file are for a machine; on a cluster write { secret: NAME, key: KEY }"
                  x-kubernetes-validations:
                    - rule: (self.topology == 'external') == has(self.url)
                      message: "url: topology external needs it, and no other has it"
                    - rule: self.topology != 'external' || !(has(self.name) || has(self.memory) || has(self.storage) || has(self.storageClass) || has(self.existingSecret) || has(self.resources))
                      message: "with topology external the server is your own: only url and replicas can stand beside it"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.instances)
                      message: "instances: only topology replication and galera have several servers"
                    - rule: self.topology in ['replication', 'galera'] || !has(self.failoverTimeout)
                      message: "failoverTimeout: only topology replication and galera have it"
                    - rule: self.topology == 'replication' || !has(self.withoutReplicas)
                      message: "withoutReplicas: only topology replication has it"
                    - rule: self.topology != 'galera' || !has(self.instances) || self.instances % 2 == 1
                      message: "instances: topology galera has an odd number of servers, 3, 5, 7 or 9"
                    - rule: self.topology == 'external' || !has(self.replicas)
                      message: "replicas: only topology external has it"
                migrations:
                  type: object
                  description: The changes of the database schema, applied in order before the services start.
                  properties:
                    path:
                      type: string
                      pattern: .
                      maxLength: 4096
                      description: "The folder with the files V1__name.sql, V2__name.sql, ... on a machine. Default: ./migrations."
                    run:
                      type: string
                      pattern: \S
                      maxLength: 100000
                      description: "In place of files: a command that migrates, such as python manage.py migrate."
                    service:
                      type: string
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      maxLength: 40
                      description: The service whose environment and image that command gets; without it the first one.
                    timeout:
                      type: string
                      pattern: ^[0-9]{1,9}(ms|s|m|h)$
                      description: How long that command may run before it is stopped and has failed; no limit without it.
                    image:
                      type: string
                      pattern: ^[A-Za-z0-9][A-Za-z0-9._:/@-]*$
                      maxLength: 500
                      description: The image that has the files in /migrations, for a cluster.
                    configMap:
                      type: string
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                      maxLength: 253
                      description: The ConfigMap that has the files as its keys, for a cluster.
                  x-kubernetes-validations:
                    - rule: "!((has(self.image) && has(self.configMap)))"
                      message: must not have image together with configMap
                ledger:
                  type: object
                  required:
                    - store
                  description: Logs of transactions in one order; every service gets LEDGER_URL.
                  properties:
                    store:
                      type: string
                      enum:
                        - database
                      description: "database: the logs are in the application's own database."
                logs:
                  type: object
                  description: The output of the processes.
                  properties:
                    size:
                      type: string
                      pattern: ^[0-9]{1,12}(Ki|Mi|Gi|k|M|G)$
                      description: "How much output of each process is kept on a machine. Default: 10Mi."
                smoke:
                  type: array
                  maxItems: 20
                  description: Requests that show that the application works, sent in this order.
                  items:
                    type: object
                    required:
                      - path
                    description: One request through the router, and its right answer.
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
                        description: "The method. Default: GET."
                      path:
                        type: string
                        pattern: ^\/[!-~]*$
                        maxLength: 1000
                        description: The path, with a query if there is one.
                      headers:
                        type: object
                        maxProperties: 200
                        description: The headers.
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
                        description: The body.
                      status:
                        type: integer
                        minimum: 200
                        maximum: 599
                        description: "The status of the right answer. Default: 200."
                imagePullSecrets:
                  type: array
                  maxItems: 20
                  description: "On a cluster: Secrets with the logins of registries, for all pods."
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
                testing:
                  type: boolean
                  description: "Whether this installation is there to be tested: `holdfast capacity` may put load on it."
                paused:
                  type: boolean
                  description: "On a cluster: everything is left as it is until this is false. Default: false."
              x-kubernetes-validations:
                - rule: self.services.all(service, size(self.name) + size(service) <= 45)
                  message: the name of the application and that of a service have at most 45 characters together
                - rule: has(self.routes) || self.services.filter(name, !has(self.services[name].port)).size() <= 1
                  message: "routes: missing; with several services say which gets which path"
                - rule: "!has(self.routes) || self.routes.all(path, self.routes[path] in self.services && !has(self.services[self.routes[path]].port))"
                  message: "routes: each path must lead to one of the services that listen"
                - rule: "!has(self.migrations) || has(self.database)"
                  message: "migrations: there is no database beside it"
                - rule: "!has(self.ledger) || has(self.database)"
                  message: "ledger: there is no database beside it"
                - rule: "!has(self.ledger) || !('ledger' in self.services)"
                  message: a service cannot be called ledger beside a ledger
            status:
              type: object
              description: What the controller observes and does.
              properties:
                observedGeneration:
                  type: integer
                  format: int64
                  description: The generation of the App that the rest of the status describes.
                takesReleases:
                  type: boolean
                  description: The controller applies the spec that a Helm release has recorded.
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
                      wanted:
                        type: integer
                        format: int64
                        description: The desired number of instances.
                      ready:
                        type: integer
                        format: int64
                        description: The number of ready instances.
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
                redundancy:
                  type: array
                  items:
                    type: string
                    description: A warning about pods that are missing or share a node.
                  x-kubernetes-list-type: atomic
              default:
                observedGeneration: 0
          x-kubernetes-validations:
            - rule: self.metadata.name == self.spec.name
              message: metadata.name must be the name of the application, spec.name
{{- end }}
