/** Checks that a database has the schema that its migration history produces. It only reads. */

import { OperationError, UserError } from '@holdfast/base';
import { brokenViews } from './schema/broken-views.ts';
import { clockTimes } from './shadow/clock-times.ts';
import { readSession, reasonOf } from './connection/connect.ts';
import { readSchema } from './schema/fingerprint.ts';
import { setForDatabase } from './files/flyway-in-use.ts';
import { Journal } from './journal/journal.ts';
import { readExpectedDrift, unexpectedDrift } from './schema/expected-drift.ts';
import type { JournalRow } from './journal/journal-row.ts';
import { changedStatements } from './run/inspect.ts';
import { MigrationRefused } from './migration-failure.ts';
import type { MigrationSet } from './files/migration-set.ts';
import { fileStatuses } from './plan.ts';
import { withTarget } from './connection/with-target.ts';
import type { ObjectDifference } from './schema/schema-difference.ts';
import { historyDrift } from './shadow/prediction.ts';
import type { ShadowSettings } from './shadow/perform-dry-run.ts';
import type { MigrationStep } from './shadow/dry-run.ts';
import { separateHidden, readGrants } from './schema/hidden-objects.ts';

export interface VerifyOptions {
  /** The database's URL, with an account that may see the whole schema. See connection-url.ts. */
  readonly url: string;
  readonly set: MigrationSet;
  readonly shadow: ShadowSettings;
  readonly signal: AbortSignal;
}

export interface Verification {
  /** Every object that differs from what the files produce. */
  readonly drift: readonly ObjectDifference[];
  /** Messages about objects that the account may not see, and that were not compared. */
  readonly unseen: readonly string[];
  /** The unreadable views, each with the server's error. */
  readonly broken: readonly string[];
  /** How many statements the history has. */
  readonly statements: number;
}

/**
 * Compares the live schema with what the applied migrations produce on a shadow.
 * @throws MigrationRefused if the files do not match what was applied
 * @throws UserError if the files are not the whole history
 * @throws OperationError if the expected schema cannot be determined
 */
export async function verifySchema(options: VerifyOptions): Promise<Verification> {
  return withTarget(options, async ({ connection, database }) => {
    const { shadow, signal } = options;
    const journal = new Journal(connection, database);
    const set = await setForDatabase({ connection, database, journal }, options.set);
    const rows = await journal.rows();
    const applied = historyOf(set, rows, await changedStatements(journal, set, rows));
    const unclear = applied.find(({ file }) => file.unclear !== undefined)?.file.unclear;
    if (unclear !== undefined) throw new UserError(`the expected schema can't be determined: ${unclear}`);
    const times = clockTimes(set.files, rows);
    const session = await readSession(connection);
    const live = await readSchema(connection, database);
    const broken = [...(await brokenViews(connection, database))].map(
      ([name, reason]) => `view ${name}: ${reason}`,
    );
    try {
      const drift = await historyDrift({
        shadow,
        connection,
        database,
        session,
        live,
        applied,
        times,
        signal,
      });
      const differences = unexpectedDrift(
        drift,
        await readExpectedDrift({ connection, database, journal }, live),
      );
      const grants = await readGrants(connection);
      return { ...separateHidden(differences, database, grants), broken, statements: applied.length };
    } catch (error) {
      signal.throwIfAborted();
      throw new OperationError(`the expected schema can't be determined: ${reasonOf(error)}`, {
        cause: error,
      });
    }
  });
}

/**
 * Returns the applied statements in order. Throws if the files do not match what was applied, and includes the
 * `changed` diffs.
 */
export function historyOf(
  set: MigrationSet,
  rows: readonly JournalRow[],
  changed: readonly string[] = [],
): MigrationStep[] {
  const statuses = fileStatuses(set, rows);
  const wrong = statuses.filter(({ state }) => state === 'changed' || state === 'missing');
  if (wrong.length > 0) throw new MigrationRefused([...wrong.map(({ problem = '' }) => problem), ...changed]);
  const ahead = statuses.find(({ state }) => state === 'ahead');
  if (ahead) {
    throw new UserError(
      `V${ahead.version}__${ahead.name}.sql has been applied and is not in the folder: verify with the folder that has it`,
    );
  }
  const unfinished = statuses.find(({ state }) => state === 'unfinished');
  if (unfinished) {
    throw new UserError(`${unfinished.file ?? ''} is not finished: run the migrations first`);
  }
  const counts = new Map(statuses.map(({ version, applied }) => [version, applied]));
  return set.files.flatMap((file) =>
    file.statements.slice(0, counts.get(file.version) ?? 0).map((statement) => ({ file, statement })),
  );
}
