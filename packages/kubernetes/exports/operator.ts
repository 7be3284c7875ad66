/** The controller of all Apps in a cluster. */
export { clusterController } from '../src/daemon/operator/main.ts';
