/** An application on a cluster with what its users do, for `capacity` and `drill`. */
import { locateApp } from '../../app/load.ts';
import { appFromData } from '../../app/parse.ts';
import { defaultScenario } from '../../load/scenario/default-scenario.ts';
import { findScenario } from '../../load/scenario/find-scenario.ts';
import { readApp } from '../../client/kubernetes/app-access.ts';
import type { ClusterUsers } from './cluster-load.ts';
import { clusterPlaceOf } from '../cluster-place.ts';
import { withCount, type ScenarioOptions } from './played-application.ts';
import { readyStatus, requireForTests } from './tested-application.ts';
import type { VerbContext } from '../verb.ts';

export interface TestOptions extends ScenarioOptions {
  /** Also an installation that isn't marked as one to test. */
  readonly yes?: boolean;
}

/** @param what is done to it, for people. @throws UserError when it is not marked for tests, or is not ready */
export async function clusterPlayed(
  options: TestOptions,
  context: VerbContext,
  what: string,
): Promise<ClusterUsers> {
  const { client, ref } = await clusterPlaceOf(options, context);
  const object = await readApp(client, ref);
  const app = appFromData(object.spec);
  requireForTests(app, options.yes, what);
  const found = await scenarioBeside(options, context);
  await readyStatus(options, context);
  const scenario = withCount(found ?? defaultScenario(app), options);
  return { client, object, app, scenario, isGuessed: found === undefined };
}

async function scenarioBeside(
  options: ScenarioOptions,
  { cwd }: VerbContext,
): Promise<ClusterUsers['scenario'] | undefined> {
  const folder = await locateApp(options.app, cwd).then(
    (location) => location.folder,
    // The App of a cluster needs no file here.
    () => cwd,
  );
  return findScenario(options, { folder, cwd });
}
