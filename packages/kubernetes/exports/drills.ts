/** What fault injection and load generation need below `AppClient`. */
export { changeApp, readApp, type AppChange } from '../src/client/app-access.ts';
export { listPods } from '../src/client/app-pods.ts';
export { statusOfApp } from '../src/client/app-status.ts';
export {
  connectCluster,
  findClusterApp,
  withExplicitContext,
  type ClusterApp,
} from '../src/client/connection.ts';
export { requireExec } from '../src/client/database-access.ts';
export { withImages } from '../src/client/deploy/releases.ts';
export { connectKubernetes } from '../src/client/kubernetes-client.ts';
export { loadJob, loadSecret, type LoadJobInput } from '../src/platform/objects/load-job.ts';
export { ownerOf } from '../src/platform/objects/manifest.ts';
export {
  APP_LABEL,
  CONTROLLER_LEASE,
  CONTROLLERS,
  databaseServers,
  namesOf,
  PORTS,
  SERVICE_LABEL,
} from '../src/platform/objects/names.ts';
export { runsAlone } from '../src/platform/objects/recreate.ts';
export {
  conditionOf,
  isConditionTrue,
  unreachableNodes,
  type AppObject,
  type ContainerSpec,
  type Deployment,
  type Job,
  type Node,
  type Pod,
} from '../src/platform/observe/kinds.ts';
export { podProblem } from '../src/platform/observe/pod-problem.ts';
export { refusalOf } from '../src/platform/observe/pod-refusal.ts';
export { appCondition, readinessOf } from '../src/platform/observe/readiness.ts';
export { sqlProxyContainer } from '../src/platform/observe/sql-proxy-container.ts';
export { readRefusal } from '../src/platform/read-refusal.ts';
