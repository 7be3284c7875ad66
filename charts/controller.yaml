# Written by scripts/controller-manifests.ts from the chart 47dbd734b987d335.
---
# Source: holdfast/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
spec:
  # This also applies with one replica, so that a node drain is never blocked.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast

---
# Source: holdfast/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
automountServiceAccountToken: false
---
# Source: holdfast/templates/aggregated-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-system-holdfast-view-apps
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
    rbac.authorization.k8s.io/aggregate-to-view: 'true'
rules:
  - apiGroups: [holdfast.dev]
    resources: [apps, apps/status]
    verbs: [get, list, watch]
---
# Source: holdfast/templates/aggregated-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-system-holdfast-edit-apps
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
    rbac.authorization.k8s.io/aggregate-to-edit: 'true'
    rbac.authorization.k8s.io/aggregate-to-admin: 'true'
rules:
  - apiGroups: [holdfast.dev]
    resources: [apps]
    verbs: [create, update, patch, delete, deletecollection]

---
# Source: holdfast/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: holdfast-system-holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
rules:
  - apiGroups: ['']
    resources: [nodes]
    verbs: [list, watch]
  # A silent node's Lease shows whether its kubelet is still alive.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [list, watch]
  # Apps. The controller updates one to apply the full spec of a Helm release.
  - apiGroups: [holdfast.dev]
    resources: [apps]
    verbs: ['list', 'watch', 'get', 'patch', 'update']
  # Where owner references are enforced, setting one needs permission on the owner's finalizers.
  - apiGroups: [holdfast.dev]
    resources: [apps/status, apps/finalizers]
    verbs: [update]
  # The objects that make up an application.
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: ['']
    resources: [services]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: ['']
    resources: [configmaps]
    verbs: ['list', 'watch', 'create', 'patch', 'delete', 'update']
  # get is for the user's own Secrets that an App refers to.
  - apiGroups: ['']
    resources: [secrets]
    verbs: ['list', 'watch', 'create', 'patch', 'delete', 'get']
  # A Job is patched only to start the manual run of a scheduled job.
  - apiGroups: [batch]
    resources: [cronjobs, jobs]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: [networking.k8s.io]
    resources: [ingresses, networkpolicies]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes]
    verbs: ['list', 'watch', 'create', 'patch', 'delete']
  # RBAC for an application's pods. These objects are deleted only together with the App.
  - apiGroups: ['']
    resources: [serviceaccounts]
    verbs: ['list', 'watch', 'create', 'patch']
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: ['list', 'watch', 'create', 'patch']
  # Patches choose the pod that a scale-down removes, and set a volume's class or size.
  - apiGroups: ['']
    resources: [pods, persistentvolumeclaims]
    verbs: ['list', 'watch', 'patch']
  # The volume of a backup folder. The controller never deletes a volume.
  - apiGroups: ['']
    resources: [persistentvolumeclaims]
    verbs: [create]
  # The controller restarts database members in order, the primary last, and replaces the pods of a silent node.
  - apiGroups: ['']
    resources: [pods]
    verbs: [delete]
  # On an unreachable node, pods are marked as not ready, and a migrator as failed so that its Job can continue.
  - apiGroups: ['']
    resources: [pods/status]
    verbs: [patch]
  # The routers watch these. The controller marks a silent node's pods in them, in case Kubernetes' controller manager was on that node.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: ['list', 'watch', 'patch']
  # Only Events say why the pod of a Job or StatefulSet was refused.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: ['list', 'watch', 'create']
  # A pod's status has only the end of a failed container's output.
  - apiGroups: ['']
    resources: [pods/log]
    verbs: [get]
---
# Source: holdfast/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: holdfast-system-holdfast
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: holdfast-system-holdfast
subjects:
  - kind: ServiceAccount
    name: holdfast
    namespace: holdfast-system
---
# Source: holdfast/templates/rbac.yaml
# Leader election.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast-leader
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
# Source: holdfast/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast-leader
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: holdfast-leader
subjects:
  - kind: ServiceAccount
    name: holdfast
    namespace: holdfast-system

---
# Source: holdfast/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: holdfast
  namespace: holdfast-system
  labels:
    app.kubernetes.io/name: holdfast
    app.kubernetes.io/instance: holdfast
    app.kubernetes.io/component: controller
    app.kubernetes.io/version: '0.6.0'
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: holdfast-0.6.0
spec:
  replicas: 2
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/instance: holdfast
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
        app.kubernetes.io/instance: holdfast
        app.kubernetes.io/component: controller
        app.kubernetes.io/version: '0.6.0'
        app.kubernetes.io/managed-by: Helm
        helm.sh/chart: holdfast-0.6.0
    spec:
      serviceAccountName: holdfast
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: controller
          image: 'localhost/holdfast:0.6.0'
          imagePullPolicy: IfNotPresent
          args: [controller, --cluster]
          env:
            - name: HOLDFAST_IMAGE
              value: 'localhost/holdfast:0.6.0'
            - name: HOLDFAST_DATABASE_IMAGE
              value: 'localhost/holdfast-database:0.6.0'
            - name: HOLDFAST_IMAGE_PULL_POLICY
              value: IfNotPresent
            - name: HOLDFAST_NAMESPACE
              value: ''
            # With these, glibc returns the buffers of lists and owner tables to the system instead of keeping them.
            - name: MALLOC_ARENA_MAX
              value: '1'
            - name: MALLOC_MMAP_THRESHOLD_
              value: '131072'
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          ports:
            - name: health
              containerPort: 8081
          startupProbe:
            httpGet: { path: /live, port: health }
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /ready, port: health }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /live, port: health }
            periodSeconds: 10
            timeoutSeconds: 15
            failureThreshold: 4
            terminationGracePeriodSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: scratch
          emptyDir: {}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/instance: holdfast
          matchLabelKeys: [pod-template-hash]
      tolerations:
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 5
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 5
