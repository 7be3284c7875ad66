/**
 * Lints a set's pending files on a shadow database. The shadow's starting schema is built from the set's history, or
 * copied from the live database if the history does not match it. The live database is only read.
 */

import { UserError } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { readSession } from '../connection/connect.ts';
import type { MigrationSet } from '../files/migration-set.ts';
import type { ShadowSettings } from '../shadow/perform-dry-run.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { timeZonesIn } from '../shadow/named-time-zones.ts';
import { withShadow } from '../shadow/with-shadow.ts';
import { withTarget } from '../connection/with-target.ts';
import { observeBaseline } from './replay/baseline.ts';
import { isAboutNames } from './replay/error-signature.ts';
import type { LintFinding } from './finding.ts';
import { openConnections } from './lint-context.ts';
import { lintSteps, type LintedSteps } from './lint-steps.ts';
import { fillEmptyTables } from './values/synthetic-rows.ts';
import type { StatementRecording } from './recording.ts';
import { requireKnownRules } from './rules.ts';
import { wordsOf } from './schema-names.ts';
import { insertRows, makeSchema } from './shadow-schema.ts';
import { fromDatabase, fromFiles, type LintInput } from './lint-input.ts';
import { notChecked, untriedStatements, type UntriedStatement } from './unchecked.ts';

export interface LintOptions {
  readonly set: MigrationSet;
  readonly shadow: ShadowSettings;
  /** The statements that the running version sends. Without them only locks and names are checked. */
  readonly recording?: StatementRecording;
  /** The live database's URL. See connection-url.ts. */
  readonly url?: string;
  /** Without a live database, the version up to which files count as applied. */
  readonly from?: string;
  /** The topology for which tables are checked. The default is the live database's. */
  readonly topology?: SeveralServers | undefined;
  readonly signal: AbortSignal;
}

export interface LintReport {
  /** The findings, in statement order. */
  readonly findings: readonly LintFinding[];
  /** Messages about what could not be checked. */
  readonly unchecked: readonly string[];
  /** How many migration statements were checked. */
  readonly statements: number;
  /** How many recorded statements were tried. */
  readonly tried: number;
  /** The recorded statements that could not be tried. */
  readonly untried: readonly UntriedStatement[];
}

/**
 * @throws UserError for an `allow` directive with an unknown rule, for a refused set, and if mariadbd is missing
 * @throws OperationError if the shadow or the live database fails
 */
export async function lintMigrations(options: LintOptions): Promise<LintReport> {
  const { set, url, from, recording, shadow, signal } = options;
  requireKnownRules(set);
  if (url === undefined && from === undefined && recording !== undefined)
    throw new UserError(
      'a recording is tried on the schema that the running version has: name the database in DATABASE_URL, or the last applied version with --from',
    );
  const input =
    url === undefined
      ? await fromFiles({ set, from, searchPath: shadow.searchPath })
      : await withTarget({ url, signal }, ({ connection, database }) =>
          fromDatabase(connection, database, set),
        );
  if (input.pending.length === 0)
    return { findings: [], unchecked: [], statements: 0, tried: 0, untried: [] };
  return lintOnShadow(options, input);
}

/**
 * A statement may fail only because of synthetic rows. It is then retried without them, starting with the tables that
 * it names.
 */
async function lintOnShadow(options: LintOptions, input: LintInput): Promise<LintReport> {
  const unfilled = new Set<string>();
  const open: string[] = [];
  for (;;) {
    const { report, failure, filled } = await lintOnce(options, input, unfilled);
    if (!failure) return { ...report, unchecked: [...report.unchecked, ...open] };
    const { step, code, message } = failure;
    if (filled.length === 0 || isAboutNames(code)) return report;
    const named = namesIn(step, filled);
    const inTheWay = named.length > 0 ? named : filled;
    for (const table of inTheWay) unfilled.add(table);
    const place = `${step.file.file}:${step.statement.line}`;
    open.push(
      `what synthetic rows in ${inTheWay.join(', ')} would show: with them ${place} fails (${message})`,
    );
  }
}

/** Returns the tables that the statement names. */
function namesIn({ statement: { sql } }: MigrationStep, tables: readonly string[]): string[] {
  const words = wordsOf(sql);
  return tables.filter((table) => words.has(table.toLowerCase()));
}

/**
 * The shadow's idle timeout. It is long because a busy machine may starve this process, and the shadow exits with it
 * anyway.
 */
const idleTimeoutSeconds = 86_400;

interface Linted extends LintedSteps {
  readonly report: LintReport;
  /** The empty tables that were given synthetic rows. */
  readonly filled: readonly string[];
}

function namedTimeZones(
  { applied, pending, session, schema }: LintInput,
  recording: StatementRecording | undefined,
): string[] {
  const objects = schema?.objects ?? [];
  const steps = [...applied, ...pending].map(({ statement }) => statement);
  const texts = [...steps, ...objects].map(({ sql = '' }) => sql);
  const sent = (recording?.statements ?? []).map(({ statement }) => statement);
  const zones = [session?.['time_zone'], ...objects.map(({ settings }) => settings['time_zone'])];
  return timeZonesIn([...texts, ...sent], zones);
}

/** @param unfilled the tables that get no synthetic rows */
function lintOnce(
  { signal, shadow: where, recording, topology }: LintOptions,
  input: LintInput,
  unfilled: ReadonlySet<string>,
): Promise<Linted> {
  const { live, pending } = input;
  const timeZones = namedTimeZones(input, recording);
  return withShadow({ ...where, live, timeZones, signal }, async (shadow) => {
    const own = input.session ?? (await readSession(await shadow.connect()));
    const session = { ...own, wait_timeout: idleTimeoutSeconds };
    const connections = await openConnections(shadow, session);
    const copied = await makeSchema(connections, input, { session, shadow });
    const { application } = connections;
    const { rows = [], statements = [] } = recording ?? {};
    await insertRows(application, rows);
    const filled = statements.length > 0 ? await fillEmptyTables(application, live.database, unfilled) : [];
    const baseline = await observeBaseline(application, { database: live.database, signal }, statements);
    const place = {
      ...connections,
      ...input,
      database: live.database,
      session,
      signal,
      madeUp: filled,
      topology: topology ?? input.topology,
      stopsCluster: live.stopsCluster === true,
    };
    const linted = await lintSteps(place, pending, baseline);
    if (linted.failure) await shadow.requireRoom();
    const { findings } = linted;
    const report = {
      findings,
      unchecked: [...copied, ...notChecked(recording, baseline, findings)],
      statements: pending.length,
      tried: baseline.statements.length,
      untried: untriedStatements(baseline),
    };
    return { ...linted, report, filled };
  });
}
