/**
 * Finds what would keep a replica from serving once it is promoted. A planned promotion stops the primary site first, so this has to
 * be known before. `site promote`, `site status` and the drill all use these checks.
 */
import { tmpdir } from 'node:os';
import { hasSecret } from '@holdfast/backup';
import type { Inspection } from '@holdfast/backup/site';
import { messageOf, pollUntil } from '@holdfast/base';
import type { AppStatus } from '@holdfast/engine/status';
import {
  InvalidMigrations,
  migrationStatus,
  previewMigrations,
  withTarget,
  type FileStatus,
  type PreviewedStatement,
} from '@holdfast/migrator';
import { divideByContract } from '@holdfast/migrator/files';
import { requireNoInterruptedImport } from '@holdfast/migrator/import';
import { mayFailOnRows } from '@holdfast/migrator/lint';
import { migratedDatabases, type App, type AppDatabase } from '@holdfast/spec';
import type { AppClient, Target } from '../app-client.ts';
import { missingSecrets } from '../backup/saved-secrets.ts';
import { platformOf } from '../connect.ts';
import { describeProblems, targetFlags } from '../problems.ts';

export interface Replica {
  readonly target: Target;
  readonly client: AppClient;
  readonly app: App;
  readonly inspection: Inspection;
  /** The promotion goes back to a journal that this site does not have, and holds the migrations. */
  readonly undoesMigration?: boolean;
}

/** How long this site's database may be without a primary, in ms. */
const FAILOVER_TIME = 30_000;
const SAME_VERSION = "Release the primary site's version here too";
const HELD =
  'a restore has put a hold on the migrations. End it at the primary site: holdfast migrate resume';

/** Returns one text for each blocker, with its fix. A check that cannot be made is a blocker too. */
export async function promotionBlockers(replica: Replica): Promise<string[]> {
  const checks = {
    release: releaseBlockers,
    secrets: secretBlockers,
    ledger: ledgerBlockers,
    migrations: migrationBlockers,
  };
  const found = Object.entries(checks).map(([name, check]) =>
    check(replica).catch((error: unknown) =>
      error instanceof InvalidMigrations
        ? error.message
        : `its ${name} could not be checked: ${messageOf(error)}`,
    ),
  );
  return [...replica.inspection.unknownVolumes, ...(await Promise.all(found)).flat()];
}

async function releaseBlockers({ client, target }: Replica): Promise<string[]> {
  let status: AppStatus | undefined;
  const isSettled = async (): Promise<boolean> => {
    status = await client.status();
    return status !== undefined && (status.state === 'failing' || canStartServices(status));
  };
  await pollUntil(isSettled, { interval: client.pace, timeout: FAILOVER_TIME, signal: target.interrupted });
  if (status === undefined) return ['its controller has not reported yet. See: holdfast status'];
  return canStartServices(status) ? [] : [status.problem ?? describeProblems(status)];
}

function canStartServices({ state, problem, database, router }: AppStatus): boolean {
  return (
    state !== 'failing' && problem === undefined && database.state === 'ready' && router.state === 'ready'
  );
}

/** Without a key nothing is known of the archive's secrets. The promotion itself insists on one. */
async function secretBlockers({ target, app, inspection: { state } }: Replica): Promise<string[]> {
  if (state === undefined) return [];
  return (await missingSecrets(await platformOf(target).secrets(target), app))
    .filter((one) => !hasSecret(state.secrets, one))
    .map(
      ({ secret, key }) =>
        `the secret ${secret} is neither here nor in the archive, so set it: holdfast secret set ${secret} ${key ?? 'KEY'}${targetFlags(target)}`,
    );
}

async function ledgerBlockers({ client, app, inspection }: Replica): Promise<string[]> {
  if (app.ledger === undefined) return [];
  const logs = Object.keys(inspection.state?.checkpoints ?? {}).length;
  const { mostLogs = Infinity } = (await (await client.ledger()).checkpoints()) ?? {};
  return logs > mostLogs
    ? [`the ledger has ${logs} logs, and this site has room for ${mostLogs}. Promote a site on a machine`]
    : [];
}

/** A promotion that finds a newer journal when it has caught up is outdated, and is checked again. */
async function migrationBlockers(replica: Replica): Promise<string[]> {
  const { app, inspection, undoesMigration } = replica;
  if (inspection.awaits !== undefined || undoesMigration === true) return [];
  const blockers = new Set<string>();
  for (const database of migratedDatabases(app))
    for (const text of await blockersIn(database, replica))
      blockers.add(database.isMain || text === HELD ? text : `in ${database.name}, ${text}`);
  return [...blockers];
}

async function blockersIn(
  { name, migrations }: AppDatabase,
  { target, client, inspection }: Replica,
): Promise<string[]> {
  const database = await client.database();
  const set = await database.migrationFiles(name);
  if (set === undefined) return inspection.isHeld && migrations?.run !== undefined ? [HELD] : [];
  await using access = await database.access({ database: name });
  const run = { url: access.url, set, signal: target.interrupted };
  await withTarget(run, requireNoInterruptedImport);
  const { files } = await migrationStatus(run);
  const blockers = journalBlockers(files, inspection.isHeld);
  if (blockers.length > 0 || !files.some(isDue)) return blockers;
  const shadow = { temporary: tmpdir(), searchPath: target.env['PATH'] ?? '' };
  const { statements, withoutShadow } = await previewMigrations({ ...run, shadow });
  // A preview has each statement's text only in part, and lists them in the order of the files.
  const texts = new Map(set.files.map((one) => [one.file, one.statements.map(({ sql }) => sql)]));
  return statements
    .flatMap((one) => statementBlocker(one, texts.get(one.file)?.shift() ?? '', withoutShadow) ?? [])
    .slice(0, 1);
}

/** A pending statement runs after the primary site has stopped, so it must be known to succeed. Pure. */
export function statementBlocker(
  { file, line, phase, changes, error }: PreviewedStatement,
  sql: string,
  withoutShadow?: string,
): string | undefined {
  if (phase === 'contract') return undefined;
  const blocker = (why: string): string => `${file}:${line} ${why}. Release it at the primary site first`;
  if (mayFailOnRows(sql)) return blocker('may fail on the existing rows, which a dry run does not have');
  if (error !== undefined) return blocker(`fails in a dry run (${error})`);
  return changes === undefined ? blocker(`had no dry run (${withoutShadow})`) : undefined;
}

/** Compares this site's files with the primary site's journal. Pure. */
export function journalBlockers(files: readonly FileStatus[], isHeld: boolean): string[] {
  const mismatches = files.filter(({ state }) => state === 'changed' || state === 'missing');
  if (mismatches.length > 0)
    return mismatches.map(
      ({ problem }) => `its migrations are not those of the primary site: ${problem}. ${SAME_VERSION}`,
    );
  const unfinished = files.find((file) => isDue(file) && file.state !== 'pending');
  if (unfinished !== undefined)
    return [
      `${unfinished.file} ${unfinished.state === 'failed' ? 'has failed' : 'has not finished'} at the primary site. Complete that release there, and release the same version here`,
    ];
  if (isHeld && files.some(isDue)) return [HELD];
  const pending = files.filter(({ state }) => state !== 'applied' && state !== 'ahead');
  const { problem } = divideByContract(pending, ({ file = '', phase = 'expand', version }) => ({
    file,
    phase,
    version,
  }));
  return problem === undefined ? [] : [problem];
}

/** No instance starts before such a file is applied. A contract runs afterwards. */
function isDue({ state, phase }: FileStatus): boolean {
  return phase !== 'contract' && ['pending', 'failed', 'unfinished'].includes(state);
}
