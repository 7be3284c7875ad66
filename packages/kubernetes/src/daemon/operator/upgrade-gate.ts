/**
 * Keeps a new controller from taking over Apps that are too old for it. Helm, GitOps tools and kubectl check nothing, so the
 * controller does. It is not ready meanwhile, so its Deployment keeps the previous controller, which can still replace the pods.
 */
import { messageOf, sleep } from '@holdfast/base';
import { compareVersions, isTooOld, UNREPORTED } from '@holdfast/engine/status';
import { clusterMismatch } from '../../platform/cluster-mismatch.ts';
import type { KubeClient } from '@holdfast/kube';
import type { Images } from '../../platform/objects/container-settings.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { readUpgradeBlocker } from '../../platform/upgrade-blocker.ts';
import type { ReconcileContext } from './reconcile-app.ts';

const POLL_INTERVAL_MS = 5_000;

export interface UpgradeGate extends Pick<ReconcileContext, 'log'> {
  readonly client: KubeClient;
  readonly namespace?: string;
  /** This controller's version and images. */
  readonly version: string;
  readonly images: Images;
  readonly apps: () => readonly AppObject[];
  /** In ms. */
  readonly pollInterval?: number;
}

/** Resolves when this controller may manage the Apps, or when the signal is aborted. */
export async function untilUpgradable(gate: UpgradeGate, signal: AbortSignal): Promise<void> {
  let logged: string | undefined;
  while (!signal.aborted) {
    const blocker = await blockerOf(gate).catch((error: unknown) => `its check failed: ${messageOf(error)}`);
    if (blocker === undefined) return;
    if (blocker !== logged) gate.log('controller', `the upgrade waits, because ${blocker}`, 'error');
    logged = blocker;
    await sleep(gate.pollInterval ?? POLL_INTERVAL_MS, signal);
  }
}

async function blockerOf({
  client,
  namespace,
  version,
  images,
  apps,
}: UpgradeGate): Promise<string | undefined> {
  const newest = apps().flatMap(managingVersion).toSorted(compareVersions).at(-1);
  // Once this version has taken over, no previous controller is left that could help.
  if (newest === undefined || compareVersions(newest, version) >= 0) return undefined;
  if (isTooOld(newest)) {
    const remedy = clusterMismatch({ cli: version, controller: newest })?.remedy;
    return `the previous controller is Holdfast ${newest}: ${remedy}`;
  }
  return readUpgradeBlocker(client, { namespace, newImages: [images.holdfast, images.database] });
}

/** Returns the version of the controller that has last written an App's status, if any has. */
function managingVersion({ status = {} }: AppObject): string[] {
  const { controllerVersion, observedGeneration } = status;
  if (typeof controllerVersion === 'string') return [controllerVersion];
  // The CRD gives a new App the generation 0.
  return (observedGeneration ?? 0) === 0 ? [] : [UNREPORTED];
}
