/** Prepares a load test of an application on a cluster. */
import type { AppClient, Target } from '@holdfast/client';
import { connectKubernetes, readApp } from '@holdfast/kubernetes/drills';
import { locateApp } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { readyStatus, requireForTests, withCount, type LoadTestOptions } from '../preconditions.ts';
import { defaultScenario } from '../scenario/default-scenario.ts';
import { findScenario } from '../scenario/find-scenario.ts';
import type { ClusterUsers } from './cluster-load.ts';

/**
 * @param warning says what the test does to the application
 * @throws UserError when the application is not marked for tests, or is not ready
 */
export async function prepareClusterTest(
  target: Target,
  options: LoadTestOptions,
  warning: string,
): Promise<{ readonly appClient: AppClient; readonly users: ClusterUsers }> {
  const appClient = await connectKubernetes(target);
  const { client, ref } = await appClient.app();
  const object = await readApp(client, ref);
  const app = appFromData(object.spec);
  requireForTests(app, options.yes, warning);
  // An App on a cluster needs no local file, and then the scenario is looked for in the working directory.
  const { folder } = await locateApp(target.app, target.cwd).catch(() => ({ folder: target.cwd }));
  const found = await findScenario(options, { folder, cwd: target.cwd });
  await readyStatus(appClient, target);
  const scenario = withCount(found ?? defaultScenario(app), options);
  return { appClient, users: { client, object, app, scenario, isGuessed: found === undefined } };
}
