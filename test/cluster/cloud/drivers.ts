/** The two CSI drivers have the names of Google's, so that Holdfast treats them as it does there. */
export const DISK_DRIVER = 'pd.csi.storage.gke.io';
export const SHARE_DRIVER = 'filestore.csi.storage.gke.io';
export const ZONE_LABEL = 'topology.kubernetes.io/zone';
