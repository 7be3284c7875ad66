/** Runs one drill: starts the users and the numbered writes, injects the fault, and collects the results. */
import { defined } from '../../base/defined.ts';
import { messageOf, OperationError } from '../../base/errors.ts';
import { hasSeveralServers } from '../../app/several-servers.ts';
import { sleep } from '../../base/sleep.ts';
import type { Status } from '../../controller/status.ts';
import { DRILL_SCHEMA } from '../../database/accounts.ts';
import { outlook } from '../../database/replication/outlook.ts';
import { checkedWrites } from '../../drill/checked-writes.ts';
import type { Drill } from '../../drill/drills.ts';
import { LedgerWrites } from '../../drill/ledger-writes.ts';
import { hasPassed, type Shown } from '../../drill/report.ts';
import { runDrill } from '../../drill/run-drill.ts';
import type { Writes } from '../../drill/writes.ts';
import { Interrupted } from '../../load/interrupted.ts';
import { whole } from './drill-application.ts';
import { NothingToHarm, type Drilled, type DrillPlace, type Harm } from './drill-harm.ts';
import { print } from '../output.ts';
import { whatMoved, whatWasLost } from './what-moved.ts';

/** How long to wait for a standby before the fault, in ms. */
const STANDBY_TIMEOUT = 60_000;
const LOOK_INTERVAL = 100;

/** This is enough for every instance to have some users, and a light load for any machine. */
export const USERS = 40;

/** @throws DrillNotApplicable before anything has been done */
export async function oneDrill(drill: Drill, place: DrillPlace): Promise<Shown> {
  const { load } = place;
  // Each drill starts new users, because an earlier drill may have lost sessions.
  const problems = await load.startUsers(USERS);
  try {
    if (problems.length > 0)
      throw new OperationError(`users can't start, so nothing was done:\n  ${problems.join('\n  ')}`);
    return await withWrites(drill, place);
  } finally {
    await load.endUsers();
  }
}

async function withWrites(drill: Drill, place: DrillPlace): Promise<Shown> {
  const { status, problem } = await whole(place);
  if (status === undefined || problem !== undefined)
    throw new OperationError(`nothing was done: ${problem ?? 'its status is not known'}`);
  const writes = await writesFor(drill, status, place);
  const drilled: Drilled = { ...place, status, ...defined({ writes }) };
  const harm = await place.harmOf(drill.name, drilled);
  let shown: Shown | undefined;
  try {
    await writes?.start(place.interrupted);
    shown = await carriedOut(drill, harm, drilled);
    return shown;
  } finally {
    const note = await harm.finish?.(shown !== undefined && hasPassed(shown)).catch(messageOf);
    if (note !== undefined) print(place.context, `  ${note}`, 'stderr');
    // A failed cleanup must not hide the drill's result.
    await writes?.end(place.interrupted).catch((error: unknown) => {
      print(
        place.context,
        `  the schema ${DRILL_SCHEMA} is left to the next drill: ${messageOf(error)}`,
        'stderr',
      );
    });
  }
}

async function writesFor(
  { writesTo }: Drill,
  status: Status,
  place: DrillPlace,
): Promise<Writes | undefined> {
  if (writesTo === undefined) return undefined;
  if (writesTo === 'database') {
    await untilSafe(status, place);
    return place.database?.newWrites();
  }
  if (status.ledger === undefined) throw new NothingToHarm('the application has no ledger');
  return new LedgerWrites(await place.ledger());
}

/** Waits for a standby. The servers are ready slightly before one of them can be promoted. */
async function untilSafe({ database }: Status, { lease, interrupted }: DrillPlace): Promise<void> {
  if (!hasSeveralServers(database)) return;
  const limit = AbortSignal.any([interrupted, AbortSignal.timeout(STANDBY_TIMEOUT)]);
  for (;;) {
    const { isSafe, sentence } = outlook(database.topology, await lease());
    if (isSafe) return;
    if (interrupted.aborted) throw new Interrupted();
    if (limit.aborted) throw new OperationError(`nothing was done: ${sentence}`);
    await sleep(LOOK_INTERVAL);
  }
}

async function carriedOut(drill: Drill, harm: Harm, place: Drilled): Promise<Shown> {
  const { context, load, steps, calm, writes, status: before } = place;
  let after = before;
  const outcome = await runDrill({
    drill,
    load,
    calm,
    users: USERS,
    steps,
    harm: harm.act,
    recovery: async () => {
      const notRecovered = await harm.recover?.();
      if (notRecovered !== undefined) return notRecovered;
      const { status, problem } = await whole(place, harm.isNoticed);
      after = status ?? before;
      return problem;
    },
    progress: (text) => print(context, `  ${text}`, 'stderr'),
    signal: context.interrupted,
  });
  const { found = { moved: [], lost: [] } } = harm;
  const moved = [...whatMoved(before, after), ...found.moved];
  const written = await checkedWrites(drill, writes, place.interrupted);
  const lost = [...whatWasLost(before, after), ...found.lost, ...written.lost];
  const atRest = outcome.notBack === undefined ? harm.wrongAtRest?.(after) : undefined;
  return { ...written, drill, outcome, moved, lost, wrong: [...written.wrong, ...(atRest ?? [])] };
}
