/** Upgrades a controller that Helm installed by running the user's Helm, so that the release and its history stay true. */
import { join } from 'node:path';
import { PACKAGE_FOLDER } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import type { KubeClient } from '@holdfast/kube';
import { withExplicitContext } from '../../connection.ts';
import { runTool } from '../images/run-tool.ts';
import { controllerLimit, noProgress } from './controller-limit.ts';
import { changedValues, type HelmRelease } from './helm-release.ts';

/** Keeps the user's values, and takes the defaults from the new chart. Helm has it since 3.14. */
const KEEP_VALUES = '--reset-then-reuse-values';

/** Helm's own limit would end a slow upgrade after five minutes. It is stopped instead when the pods make no progress. */
const NO_TIMEOUT = '--timeout=24h';

export function hasHelm(target: Target): Promise<boolean> {
  return runTool(['helm', 'upgrade', KEEP_VALUES, '--help'], { ...target, notify: () => undefined }).then(
    () => true,
    () => false,
  );
}

/** A failed upgrade is not rolled back, because that would downgrade the CRD and a controller that may have run. */
export async function helmUpgrade(
  client: KubeClient,
  release: HelmRelease,
  images: ReadonlyMap<string, string>,
  target: Target,
): Promise<void> {
  const { context } = await withExplicitContext(target);
  // These variables would send Helm to another cluster or release than the one that was checked.
  const env = Object.fromEntries(
    Object.entries(target.env).filter(([name]) => !/^HELM_(KUBE|DRIVER)/.test(name)),
  );
  using limit = controllerLimit(client, release.namespace);
  await runTool(
    [
      'helm',
      'upgrade',
      release.name,
      join(PACKAGE_FOLDER, 'charts/holdfast'),
      `--kube-context=${context}`,
      `--namespace=${release.namespace}`,
      KEEP_VALUES,
      ...changedValues(release, images).map((value) => `--set-string=${value}`),
      '--wait',
      NO_TIMEOUT,
    ],
    { ...target, env, interrupted: AbortSignal.any([target.interrupted, limit.signal]) },
  ).catch((error: unknown) => {
    if (!limit.signal.aborted) throw error;
    throw noProgress(release.namespace);
  });
}
