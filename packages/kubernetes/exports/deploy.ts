/** The commands that only a cluster has: deploy, roll back, export and wait. */
export {
  deployApp,
  diffApp,
  previewDeploy,
  renderApp,
  type AppDiff,
  type Deployed,
  type DeployRequest,
} from '../src/client/deploy.ts';
export { imageLookup } from '../src/client/deploy/images/image-lookup.ts';
export { exportApp } from '../src/client/export.ts';
export { releaseImages, rollBack } from '../src/client/release.ts';
export type { Rollout } from '../src/client/rollout.ts';
export { waitForApp } from '../src/client/wait.ts';
