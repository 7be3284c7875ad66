/** Previews a run: the pending statements and their predicted effects. It changes nothing. */

import { readSession } from './connection/connect.ts';
import { setForDatabase } from './files/flyway-in-use.ts';
import { Journal } from './journal/journal.ts';
import { inspectAndPlan, pendingSteps } from './run/inspect.ts';
import { MigrationRefused, shownStatement } from './migration-failure.ts';
import type { MigrationSet, MigrationPhase, Statement } from './files/migration-set.ts';
import { withTarget } from './connection/with-target.ts';
import { describeChange, describeDifference } from './schema/schema-difference.ts';
import { unrepeatable } from './session-state/session-plan.ts';
import type { ShadowSettings } from './shadow/perform-dry-run.ts';
import { readOwnTopology } from './tables/own-topology.ts';
import { predictGuarded } from './tables/table-guard.ts';
import { requireOwnHistory } from './adopt/first-run-blockers.ts';

export interface PreviewOptions {
  readonly url: string;
  readonly set: MigrationSet;
  readonly shadow: ShadowSettings;
  readonly signal: AbortSignal;
}

export interface PreviewedStatement {
  readonly file: string;
  readonly line: number;
  /** The phase of its file. */
  readonly phase: MigrationPhase;
  /** Its text, shortened and without passwords. */
  readonly statement: string;
  /**
   * Lines that describe its schema changes, plus a warning if a run interrupted after it cannot resume. It is absent if
   * neither is known.
   */
  readonly changes?: readonly string[];
  /** Why the statement failed on the shadow. */
  readonly error?: string;
}

export interface Preview {
  /** The pending statements, in order. */
  readonly statements: readonly PreviewedStatement[];
  /** The objects that differ from what the applied files produce. */
  readonly drift: readonly string[];
  /** Why the dry run was impossible or incomplete. */
  readonly withoutShadow?: string;
}

/** @throws MigrationRefused if a run would be refused, and the connection errors of `runMigrations` */
export async function previewMigrations(options: PreviewOptions): Promise<Preview> {
  return withTarget(options, async ({ connection, database }) => {
    const { shadow, signal } = options;
    const journaled = { connection, database, journal: new Journal(connection, database) };
    const set = await setForDatabase(journaled, options.set);
    const { plan, live, rows } = await inspectAndPlan(journaled, set);
    await requireOwnHistory(journaled, set, rows);
    if (plan.kind === 'refused') throw new MigrationRefused(plan.problems);
    if (pendingSteps(plan.files).length === 0) return { statements: [], drift: [] };
    // A read-only connection may preview, but the shadow must write. The variable was renamed in MariaDB 11.1.
    const { tx_read_only: _old, transaction_read_only: _new, ...session } = await readSession(connection);
    const request = { journaled, set, session, shadow, planned: plan.files, rows, live, signal };
    const { planned, prediction: seen } = await predictGuarded(request, await readOwnTopology(connection));
    const pending = pendingSteps(planned);
    const steps = seen.kind === 'known' ? seen.steps : undefined;
    const withoutShadow = seen.kind === 'known' ? await seen.steps.finish() : seen.reason;
    const needing = new Map(planned.flatMap(({ file }) => [...unrepeatable(file)]));
    const statements = pending.map(({ file, statement }, index): PreviewedStatement => {
      const { after, changes = [], error } = steps?.known(index) ?? {};
      return {
        file: file.file,
        line: statement.line,
        phase: file.phase,
        statement: shownStatement(statement.sql),
        ...linesOf(after === undefined ? undefined : describeChange(changes), needing.get(statement)),
        ...(error === undefined ? {} : { error }),
      };
    });
    return {
      statements,
      drift: seen.kind === 'known' ? describeDifference(seen.drift) : [],
      ...(withoutShadow === undefined ? {} : { withoutShadow }),
    };
  });
}

/** @param needing a later statement that needs this one's session state */
function linesOf(
  changes: readonly string[] | undefined,
  needing: Statement | undefined,
): Pick<PreviewedStatement, 'changes'> {
  if (!needing) return changes === undefined ? {} : { changes };
  const warning = `if the run is interrupted after it, the file can't resume by itself: statement ${needing.index} (line ${needing.line}) needs session state that is lost with the connection`;
  return { changes: [...(changes ?? []), warning] };
}
