/** Runs one drill: starts the users and the numbered writes, injects the fault, and collects the results. */
import { defined, messageOf, OperationError, sleep } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { scopeOf, type Status } from '@holdfast/engine/status';
import { failoverReadiness } from '@holdfast/mariadb-ha/status';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { hasSqlProxy, servicesWithAccount, type App } from '@holdfast/spec';
import { Interrupted } from '../load/interrupted.ts';
import { checkedWrites } from './checked-writes.ts';
import type { Drill } from './drills.ts';
import { DrillNotApplicable, type ActiveDrill, type DrillEnvironment, type Fault } from './faults/fault.ts';
import { watchFirstProblem, type FirstProblem } from './first-problem.ts';
import { untilHealthy } from './health.ts';
import { LedgerWrites } from './ledger-writes.ts';
import { hasPassed, type DrillReport } from './report.ts';
import { runDrill, type DrillOutcome } from './timeline.ts';
import { whatMoved, whatWasLost } from './what-moved.ts';
import type { Writes } from './writes.ts';

/** How long to wait for a standby before the fault, in ms. */
const STANDBY_TIMEOUT = 60_000;
const POLL_INTERVAL = 100;

/** This is enough for every instance to have some users, and a light load for any machine. */
export const USERS = 40;

/** @throws DrillNotApplicable before anything has been done */
export async function runOneDrill(drill: Drill, environment: DrillEnvironment): Promise<DrillReport> {
  const { load } = environment;
  // Each drill starts new users, because an earlier drill may have lost sessions.
  const problems = await load.startUsers(USERS);
  try {
    if (problems.length > 0)
      throw new OperationError(`users can't start, so nothing was done:\n  ${problems.join('\n  ')}`);
    return await withWrites(forApp(drill, environment.app), environment);
  } finally {
    await load.endUsers();
  }
}

async function withWrites(drill: Drill, environment: DrillEnvironment): Promise<DrillReport> {
  const { status, problem } = await untilHealthy(environment);
  if (status === undefined || problem !== undefined)
    throw new OperationError(`nothing was done: ${problem ?? 'its status is not known'}`);
  const writes = await writesFor(drill, status, environment);
  const drilled: ActiveDrill = { ...environment, status, ...defined({ writes }) };
  const fault = await environment.faultFor(drill.name, drilled);
  let shown: DrillReport | undefined;
  try {
    await writes?.start(environment.interrupted);
    shown = await injectAndObserve(drill, fault, drilled);
    return shown;
  } finally {
    const note = await fault.finish?.(shown !== undefined && hasPassed(shown)).catch(messageOf);
    if (note !== undefined) environment.target.notify(`  ${note}`);
    // A failed cleanup must not hide the drill's result.
    await writes?.end(environment.interrupted).catch((error: unknown) => {
      environment.target.notify(
        `  the schema ${DRILL_SCHEMA} is left to the next drill: ${messageOf(error)}`,
      );
    });
  }
}

async function writesFor(
  { writesTo }: Drill,
  status: Status,
  environment: DrillEnvironment,
): Promise<Writes | undefined> {
  if (writesTo === undefined) return undefined;
  if (writesTo === 'database') {
    await untilSafe(status, environment);
    return environment.database?.newWrites();
  }
  if (status.ledger === undefined) throw new DrillNotApplicable('the application has no ledger');
  return new LedgerWrites(await environment.ledger());
}

/** Waits for a standby. The servers are ready slightly before one of them can be promoted. */
async function untilSafe({ database }: Status, { lease, interrupted }: DrillEnvironment): Promise<void> {
  if (!hasSeveralServers(database)) return;
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(STANDBY_TIMEOUT)]);
  for (;;) {
    const { isSafe, sentence } = failoverReadiness(database.topology, await lease());
    if (isSafe) return;
    if (interrupted.aborted) throw new Interrupted();
    if (limit.aborted) throw new OperationError(`nothing was done: ${sentence}`);
    await sleep(POLL_INTERVAL);
  }
}

async function injectAndObserve(drill: Drill, fault: Fault, environment: ActiveDrill): Promise<DrillReport> {
  const { target, load, steps, calm, writes, status: before } = environment;
  let after = before;
  const victims = (fault.victims ?? [drill.writesTo ?? []].flat()).map((part) => scopeOf(part, before));
  const over = new AbortController();
  let watched = Promise.resolve<FirstProblem>({});
  const outcome = await runDrill({
    drill,
    load,
    calm,
    users: USERS,
    steps,
    harm: () => {
      watched = watchFirstProblem(environment.control, victims, over.signal);
      return fault.act();
    },
    recovery: async () => {
      const notRecovered = await fault.recover?.();
      if (notRecovered !== undefined) return notRecovered;
      const { status, problem } = await untilHealthy(environment, fault.isNoticed);
      after = status ?? before;
      return problem;
    },
    progress: (text) => target.notify(`  ${text}`),
    signal: target.interrupted,
  }).finally(() => over.abort());
  const { named, wrong: misnamed = [] } = fault.firstProblem?.() ?? (await watched);
  const { found = { moved: [], lost: [] } } = fault;
  const moved = [...whatMoved(before, after), ...found.moved];
  const written = await checkedWrites(drill, writes, environment.interrupted);
  const lost = [...whatWasLost(before, after), ...found.lost, ...written.lost];
  const atRest = outcome.notBack === undefined ? fault.wrongAtRest?.(after) : undefined;
  const wrong = written.wrong.concat(atRest ?? [], misnamed, retried(drill, outcome));
  return { ...written, drill, outcome, moved, lost, wrong, ...defined({ firstProblem: named }) };
}

function forApp(drill: Drill, app: App): Drill {
  const isProxied = servicesWithAccount(app).every((service) => hasSqlProxy(app, service));
  return drill.isPlanned && isProxied ? { ...drill, mayFail: false } : drill;
}

function retried({ isPlanned, mayFail }: Drill, { askedAgain }: DrillOutcome): string[] {
  return !isPlanned || mayFail || askedAgain === 0
    ? []
    : [`${counted(askedAgain, 'request')} had to be retried during a planned change`];
}
