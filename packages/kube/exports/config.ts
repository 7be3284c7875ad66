/** Finds the API server and its credentials, from a kubeconfig or inside a pod. */
export { inClusterConnection, type Environment } from '../src/config/connection.ts';
export { kubeconfigConnection, kubeconfigContext } from '../src/config/kubeconfig.ts';
