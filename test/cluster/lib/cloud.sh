# What CLOUD=1 adds: the programs in cloud/, their objects, and nodes that come and go. README.md describes it.
NODE_JS=$(node -p process.execPath)
zone_of() { local zones=(a b c); echo "${zones[($1 - 1) % 3]}"; }

cloud_admission() {
  cat <<'EOF'
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration: {apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration, defaults: {enforce: restricted}}
EOF
}
cloud_storage() {
  cat <<'EOF'
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: pd.csi.storage.gke.io}
spec: {attachRequired: true}
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: filestore.csi.storage.gke.io}
spec: {attachRequired: false}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: pd.csi.storage.gke.io
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: shared}
provisioner: filestore.csi.storage.gke.io
---
EOF
}
start_cloud() {
  ip addr replace "$NET.201/24" dev "$BRIDGE"; ip addr replace "$NET.202/24" dev "$BRIDGE"
  ensure control cloud env "KUBECONFIG=$RUN/kubeconfig" "$NODE_JS" "$HERE/cloud/main.ts" "$NET" "$RUN/volumes"
}
start_node_plugin() { # N
  ensure "node$1/system" "csi$1" nsenter -t "$(pid_of "node$1")" --mount --net --uts -- \
    "$NODE_JS" "$HERE/cloud/node-plugin.ts" "node$1" "$(zone_of "$1")" "$VOLUMES"
}
# As in a power cut, the node's disks lose what was not flushed. Unmounting them would save it. Each is also listed
# under the host's path of the node's folder, which the node cannot reach.
cut_disks() { # N
  alive "node$1" || return 0
  on_node "$1" findmnt --noheadings --list --output TARGET | sed -n '\|^/var/lib/kubelet/.*/globalmount$|p' |
    while read -r folder; do on_node "$1" xfs_io -x -c shutdown "$folder" || die "the disk at $folder was not cut off"; done
}
cmd_add-node() { lock; write_node_files "$1"; mend_node "$1"; node_joined "$1"; enforce_policies "$1"; }
cmd_remove-node() {
  lock
  ! alive "node$1" || cmd_kill-node "$1"
  rm -rf "$RUN/node$1"
  kubectl delete node "node$1" >/dev/null
}
