/**
 * Proves that a row which differs is found: on one server by the comparison of `database verify`, and in a restore by that of
 * `backup verify`. It changes only a table of its own, and needs no virtual users.
 */
import { DIVERGING, SECRET_CHANGE } from '@holdfast/backup';
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import { connect, onPlatform, targetFlags, type AppClient, type Target } from '@holdfast/client';
import type { ShowProgress } from '@holdfast/client/backup';
import { databaseHealth, verifyServers, type DatabaseHealth } from '@holdfast/client/database';
import type { MemberStatus } from '@holdfast/engine/status';
import {
  comparisonSentence,
  isDiffering,
  progressText,
  type ComparisonStatus,
} from '@holdfast/mariadb-ha/status';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { connect as connectDatabase, disconnect } from '@holdfast/migrator';
import { registerUndo, withUndo } from '../faults/undo.ts';
import { judgeFirstProblem, type FirstProblem } from '../first-problem.ts';
import { requireFreeSchema } from '../writes.ts';
import { judgeArchive, judgeServers, ownDifferences, type Judgement } from './judge.ts';
import type { ServerAccess } from './server-access.ts';

export const DIVERGENCE_DRILL = {
  name: 'divergence',
  does: 'secretly changes a row in a table of its own on one server, and compares the servers and a restore; `all` leaves it out',
  noticed: 'nothing; that server counts as differing for a moment, and the restore uses CPU and disk space',
} as const;

export interface DivergenceReport extends Judgement {
  readonly name: string;
  readonly passed: boolean;
  /** The parts that the application has nothing for, each with the reason. */
  readonly notShown: readonly string[];
}

interface Drilled {
  readonly client: AppClient;
  readonly target: Target;
  readonly progress: ShowProgress;
}

const CREATE = `CREATE OR REPLACE TABLE ${DIVERGING.table} (id INT PRIMARY KEY, balance DECIMAL(12, 2)) ENGINE = InnoDB`;
/** Neither the binary log nor Galera passes on what this session writes. */
const SECRETLY = 'SET SESSION sql_log_bin = 0, wsrep_on = OFF';
/** How long the status gets to follow a change, in ms. */
const PATIENCE = { interval: 200, timeout: 15_000 } as const;

export async function runDivergenceDrill(target: Target, progress: ShowProgress): Promise<DivergenceReport> {
  const client = await connect(target);
  const drilled = { client, target, progress };
  const victim = victimOf(await steadyHealth(drilled), targetFlags(target));
  const hasBackups = (await client.status())?.backup !== undefined;
  if (victim === undefined && !hasBackups)
    throw new UserError(
      'there is nothing to compare: the drill needs topology replication or galera, or backups',
    );
  const { serverAccess } = await onPlatform(target, {
    machine: () => import('../machine/server-access.ts'),
    cluster: () => import('../kubernetes/server-access.ts'),
  });
  const servers = await serverAccess(target);
  const judgements: Judgement[] = [];
  const work = async (): Promise<undefined> => {
    const rows = `INSERT INTO ${DIVERGING.table} SELECT seq, seq FROM ${DRILL_SCHEMA}.seq_1_to_${DIVERGING.rows}`;
    await asMigrator(drilled, [`CREATE OR REPLACE DATABASE ${DRILL_SCHEMA}`, CREATE, rows]);
    if (hasBackups) judgements.push(await inArchive(drilled));
    if (victim !== undefined) judgements.push(await onServer(drilled, victim, servers));
    progress("removing the drill's table");
    return undefined;
  };
  const undo = registerUndo(['drill', DIVERGENCE_DRILL.name, '--clean-up', ...servers.options], target.env);
  const left = await withUndo(
    undo,
    work,
    `the schema ${DRILL_SCHEMA} could not be removed. To try again: holdfast drill divergence --clean-up${targetFlags(target)}`,
  );
  const wrong = [...judgements.flatMap((one) => one.wrong), ...(left === undefined ? [] : [left])];
  return {
    name: DIVERGENCE_DRILL.name,
    passed: wrong.length === 0,
    found: judgements.flatMap((one) => one.found),
    wrong,
    notShown: [
      ...(victim === undefined ? ['a server that differs, because Holdfast runs no second one'] : []),
      ...(hasBackups ? [] : ['a restore that differs, because there are no backups']),
    ],
  };
}

/** A replica is not ready for a moment while it changes its source. */
async function steadyHealth({ client, target: { interrupted: signal } }: Drilled): Promise<DatabaseHealth> {
  const whenReady = async (): Promise<DatabaseHealth | false> => {
    const health = await databaseHealth(client, signal);
    return (health.database.members ?? []).every(({ state }) => state === 'ready') && health;
  };
  return (await pollUntil(whenReady, { ...PATIENCE, signal })) ?? databaseHealth(client, signal);
}

/** Prefers a server that would not take over. Returns undefined without several servers. */
function victimOf({ database, lease }: DatabaseHealth, flags: string): MemberStatus | undefined {
  if (!hasSeveralServers(database)) return undefined;
  const { members = [], comparison } = database;
  if (comparison !== undefined && isDiffering(comparison))
    throw new UserError(`the drill needs servers that are equal. ${comparisonSentence(comparison, flags)}`);
  const others = members.filter(({ id }) => id !== lease?.primary);
  if (others.length === 0 || members.some(({ state }) => state !== 'ready'))
    throw new UserError(`the drill needs every server to be ready. See: holdfast database status${flags}`);
  return others.find(({ id }) => id !== lease?.standby?.id) ?? others[0];
}

async function inArchive({ client, progress }: Drilled): Promise<Judgement> {
  const backup = await client.backup();
  // A commit gets the time at which the backup process sees it, so the second call returns a time after all of them.
  await backup.run('flush', {});
  const plan = await backup.run(
    'plan',
    { target: { kind: 'time', time: await backup.run('flush', {}) } },
    progress,
  );
  return judgeArchive(await backup.run('compareDrill', { plan }, progress));
}

async function onServer(drilled: Drilled, victim: MemberStatus, servers: ServerAccess): Promise<Judgement> {
  // A difference in a table that has never been compared would count as a schema change's, and start a re-clone.
  const before = await compareUntil(drilled, isSettled);
  if (before.state !== 'equal' && !isSettled(before))
    throw new OperationError(
      `the drill needs servers that are equal. ${comparisonSentence(before, targetFlags(drilled.target))}`,
    );
  await servers.asAdministrator(victim, [SECRETLY, SECRET_CHANGE]);
  const { differences } = await compareUntil(
    drilled,
    (status) => ownDifferences(status.differences).length > 0,
  );
  const { found, wrong } = judgeServers(differences, victim.id);
  return { found, wrong: wrong.concat((await misnamed(drilled)) ?? []) };
}

/** Returns what the status puts first, if that is not the difference. */
async function misnamed({ client, target }: Drilled): Promise<string | undefined> {
  const whenShown = async (): Promise<FirstProblem | false> => {
    const status = await client.status();
    return status?.database.comparison?.state === 'differs' && judgeFirstProblem(status, ['database']);
  };
  return (await pollUntil(whenShown, { ...PATIENCE, signal: target.interrupted }))?.wrong;
}

/** Removes the drill's schema, and waits until the status has forgotten the difference in it. It is safe to run at any time. */
export async function cleanUpDivergence(target: Target): Promise<void> {
  const client = await connect(target);
  await asMigrator({ client, target }, [`DROP DATABASE IF EXISTS ${DRILL_SCHEMA}`]);
  const isForgotten = async (): Promise<boolean> =>
    ownDifferences((await client.status())?.database.comparison?.differences ?? []).length === 0;
  await pollUntil(isForgotten, { ...PATIENCE, signal: target.interrupted });
}

/** The primary looks for schema changes before it takes a request, so by then `unverified` covers the drill's table. */
function isSettled({ progress, unverified, differences }: ComparisonStatus): boolean {
  return (
    progress?.reason === 'request' && unverified === undefined && ownDifferences(differences).length === 0
  );
}

/** Runs `database verify`, and stops it early, so that it does not read all of a large database. */
async function compareUntil(
  { client, target, progress }: Drilled,
  isEnough: (status: ComparisonStatus) => boolean,
): Promise<ComparisonStatus> {
  const enough = new AbortController();
  let last: ComparisonStatus | undefined;
  const onProgress = (status: ComparisonStatus): void => {
    if (status.progress !== undefined) progress(`comparing: ${progressText(status.progress)}`);
    if (!isEnough(status)) return;
    last = status;
    enough.abort();
  };
  const signal = AbortSignal.any([target.interrupted, enough.signal]);
  return verifyServers(client, { repair: false, onProgress }, signal).catch((error: unknown) => {
    if (last === undefined) throw error;
    return last;
  });
}

async function asMigrator(
  { client, target }: Omit<Drilled, 'progress'>,
  statements: readonly string[],
): Promise<void> {
  await using access = await (await client.database()).access();
  requireFreeSchema(access.url);
  const database = await connectDatabase(access.url, target.interrupted);
  await using _ = { [Symbol.asyncDispose]: () => disconnect(database) };
  for (const sql of statements) await database.connection.query(sql);
}
