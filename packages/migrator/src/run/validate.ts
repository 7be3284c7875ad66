/** The checks that a migration set and its database must pass before anything runs. */

import type { RowDataPacket } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import { unclearBackslashes } from '../sql/backslashes.ts';
import type { SqlSessionSettings, DatabaseTarget } from '../connection/connect.ts';
import { inspectAndPlan, type JournaledDatabase } from './inspect.ts';
import { MigrationRefused } from '../migration-failure.ts';
import type { MigrationFile, MigrationSet } from '../files/migration-set.ts';
import { blockersOf } from '../files/blockers.ts';
import { fileStatuses } from '../plan.ts';
import type { ReportProgress } from '../progress.ts';
import { contractWarning, divideByContract, type PhaseSplit, type ReleasePhase } from '../release-phase.ts';
import { tagged } from './statement-tag.ts';
import { requireOwnHistory } from '../adopt/first-run-blockers.ts';

interface ValidationRequest {
  readonly set: MigrationSet;
  readonly phase?: ReleasePhase;
  readonly progress: ReportProgress;
}

/**
 * Returns the pending files, divided into those due now and later. Throws if the files do not match what was applied.
 */
export async function requireMatchingJournal(
  journaled: JournaledDatabase,
  { set, phase, progress }: ValidationRequest,
): Promise<PhaseSplit<MigrationFile>> {
  const rows = await journaled.journal.rows();
  await requireOwnHistory(journaled, set, rows);
  const statuses = fileStatuses(set, rows);
  const applied = new Set(statuses.filter(({ state }) => state === 'applied').map(({ version }) => version));
  const pending = set.files.filter(({ version }) => !applied.has(version));
  const isWrong = statuses.some(({ state }) => state === 'changed' || state === 'missing');
  if (isWrong || blockersOf(set, pending).length > 0) {
    const { plan } = await inspectAndPlan(journaled, set);
    if (plan.kind === 'refused') throw new MigrationRefused(plan.problems);
  }
  if (phase === 'expand') return requireReachable(pending);
  const warning = phase === undefined && applied.size > 0 ? contractWarning(pending) : undefined;
  if (warning !== undefined) progress({ kind: 'note', text: warning });
  return { now: pending, later: [] };
}

/** Versions are applied in order, so a version after a contract migration cannot run before it. */
function requireReachable(pending: readonly MigrationFile[]): PhaseSplit<MigrationFile> {
  const division = divideByContract(pending, (file) => file);
  if (division.problem !== undefined) throw new MigrationRefused([division.problem]);
  return division;
}

/** Rejects statements whose backslashes the server would read differently than the splitter did. */
export function requireUnambiguousEscapes(
  files: readonly MigrationFile[],
  session: SqlSessionSettings,
): void {
  const problems = unclearBackslashes(files, String(session['sql_mode']));
  if (problems.length > 0) throw new MigrationRefused(problems);
}

/** Rejects a statement that exceeds `max_allowed_packet` before the first one has run. */
export async function requirePacketSize(
  { connection }: DatabaseTarget,
  files: readonly MigrationFile[],
): Promise<void> {
  const [rows] = await connection.query<RowDataPacket[]>('SELECT @@max_allowed_packet AS bytes');
  const bytes = Number(rows[0]?.['bytes']);
  for (const file of files) {
    const tooLong = file.statements.find(({ sql }) => Buffer.byteLength(tagged(sql)) >= bytes);
    if (!tooLong) continue;
    throw new UserError(
      `${file.file}:${tooLong.line}: statement ${tooLong.index} is longer than the ${bytes} bytes that the server accepts: ` +
        'split it, or raise max_allowed_packet',
    );
  }
}
