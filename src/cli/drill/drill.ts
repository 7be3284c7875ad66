/** `holdfast drill` injects a fault into a running application under load, and shows whether anything was lost. */
import { messageOf, UserError } from '../../base/errors.ts';
import { loadApp } from '../../app/load.ts';
import { drillsOn, type Drill } from '../../drill/drills.ts';
import { NumberedWrites } from '../../drill/numbered-writes.ts';
import { hasPassed, jsonReport, textReport, type Shown } from '../../drill/report.ts';
import type { TestOptions } from '../load/cluster-played.ts';
import { leaseOf } from '../database/database.ts';
import { patienceFor } from './drill-application.ts';
import { killOwnMigrator } from './drill-database.ts';
import { machineHarm } from './drill-faults.ts';
import type { DrillPlace } from './drill-harm.ts';
import { forDrills, HARM } from './drill-scenario.ts';
import { inTurn, type DrillsResult } from './drills-in-turn.ts';
import { oneDrill } from './one-drill.ts';
import { durationOf } from '../duration-option.ts';
import { ledgerOf } from '../ledger/ledger-place.ts';
import { EXIT_FAILED, print, printJson } from '../output.ts';
import { playedApplication, type ScenarioOptions } from '../load/played-application.ts';
import { withUsers } from '../load/played-users.ts';
import { requireForTests } from '../load/tested-application.ts';
import { clientOf, placeOf } from '../verb-context.ts';
import type { VerbContext } from '../verb.ts';

export interface DrillOptions extends ScenarioOptions {
  /** Uncordons a node. This is the undo command of `drain-node`. */
  readonly releaseNode?: string;
  /** `SERVICE=IMAGE`: restores an image. This is the undo command of `bad-release`. */
  readonly takeBack?: string;
  /** Only lists the drills. */
  readonly list?: boolean;
  /** How long the load runs before the fault and after the recovery, such as `5s`. */
  readonly calm: string;
  /** Also run on an installation without `testing: true`. */
  readonly yes?: boolean;
}

/** This name runs every drill that applies to the application. */
const ALL = 'all';
/** @returns 0 when nothing was lost, 1 when something was */
export async function drill(
  name: string | undefined,
  options: DrillOptions,
  context: VerbContext,
): Promise<number> {
  const isHere = options.context === undefined;
  if (options.releaseNode !== undefined) return releaseNode(options.releaseNode, options, context);
  if (options.takeBack !== undefined) return takeBack(options.takeBack, options, context);
  const all = drillsOn(isHere ? 'machine' : 'cluster');
  if (options.list === true) return list(all, options, context);
  const drills = drillsOf(all, name);
  const calm = durationOf('--calm', options.calm);
  const result = await carriedOut(drills, { ...options, calm }, context);
  const passed = result.shown.every(hasPassed);
  if (options.json === true)
    printJson(context, { passed, drills: result.shown.map(jsonReport), skipped: result.skipped });
  return passed ? 0 : EXIT_FAILED;
}

async function carriedOut(
  drills: readonly Drill[],
  options: TestOptions & { readonly calm: number },
  context: VerbContext,
): Promise<DrillsResult> {
  const tell = (text: string): void => print(context, text, 'stderr');
  let result: DrillsResult | undefined;
  const work = async (place: DrillPlace): Promise<DrillsResult> => {
    const carryOut = async (drill: Drill): Promise<Shown> => {
      const shown = await oneDrill(drill, place);
      if (options.json !== true) print(context, `${textReport(shown)}\n`);
      return shown;
    };
    return (result = await inTurn(drills, carryOut, tell));
  };
  const { onCluster } = await import('./cluster-drill.ts');
  return (options.context === undefined ? here : onCluster)(options, context, work).catch(
    (error: unknown) => {
      // The virtual users cannot be removed from a database that has not recovered. That error must not hide the
      // drill's report.
      if (result === undefined || result.shown.every(hasPassed)) throw error;
      tell(messageOf(error));
      return result;
    },
  );
}

async function takeBack(release: string, options: DrillOptions, context: VerbContext): Promise<number> {
  const { clusterPlaceOf } = await import('../cluster-place.ts');
  const { takeBadReleaseBack } = await import('./bad-release.ts');
  await takeBadReleaseBack(await clusterPlaceOf(options, context), release);
  return 0;
}

async function releaseNode(node: string, options: DrillOptions, context: VerbContext): Promise<number> {
  const { clusterOf } = await import('../cluster-place.ts');
  const { setSchedulable } = await import('../../client/kubernetes/drain-node.ts');
  await setSchedulable((await clusterOf(options, context)).client, node, true);
  return 0;
}

/** Sets up drills for the application that runs on this machine. */
async function here<Result>(
  options: TestOptions & { readonly calm: number },
  context: VerbContext,
  work: (place: DrillPlace) => Promise<Result>,
): Promise<Result> {
  const { app, file, folder } = await loadApp(options.app, context.cwd);
  requireForTests(app, options.yes, HARM);
  const { tested, scenario } = await playedApplication({ app, folder }, options, context);
  const { database } = tested;
  const { state } = await placeOf(options, context);
  const control = await clientOf({ folder, state });
  return withUsers({ ...context, tested, scenario: forDrills(scenario) }, (load) =>
    work({
      control,
      interrupted: context.interrupted,
      patience: patienceFor(app),
      context,
      app,
      load,
      steps: scenario.steps.map(({ name }) => name),
      calm: options.calm,
      lease: () => leaseOf(options, context),
      ledger: () => ledgerOf({ ...options, app: file }, context),
      options: ['--app', file],
      harmOf: (name, drilled) => machineHarm({ file, folder, state, control }, name, drilled),
      ...(database && {
        database: {
          newWrites: () => new NumberedWrites(database.watcher),
          killMigrator: () => killOwnMigrator(database.watcher, context),
        },
      }),
    }),
  );
}

function drillsOf(all: readonly Drill[], name: string | undefined): readonly Drill[] {
  const found = all.filter((drill) => drill.name === name || name === ALL);
  if (found.length > 0) return found;
  const names = [...all.map(({ name }) => name), ALL].join(', ');
  throw new UserError(
    name === undefined ? `which drill? ${names}` : `there is no drill "${name}"; there are ${names}`,
  );
}

function list(all: readonly Drill[], { json }: DrillOptions, context: VerbContext): number {
  const drills = all.map(({ name, does, noticed }) => ({ name, does, noticed }));
  if (json === true) printJson(context, drills);
  else
    for (const { name, does, noticed } of drills)
      print(context, `${name}\n  ${does}\n  users may notice: ${noticed}`);
  return 0;
}
