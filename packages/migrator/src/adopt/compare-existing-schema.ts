/**
 * Compares an existing database, on a shadow, with what the files to be adopted produce. If there can be no shadow, the
 * reason is reported and the files are adopted unverified.
 */

import { reasonOf, readSession } from '../connection/connect.ts';
import { readSchema, type Schema } from '../schema/fingerprint.ts';
import type { JournaledDatabase } from '../run/inspect.ts';
import type { MigrationFile, MigrationSet } from '../files/migration-set.ts';
import type { ObjectDifference } from '../schema/schema-difference.ts';
import { isOpen, openText, dryRunHistory } from '../shadow/prediction.ts';
import type { ShadowSettings } from '../shadow/perform-dry-run.ts';
import type { DryRunStep, MigrationStep } from '../shadow/dry-run.ts';
import { separateHidden, readGrants } from '../schema/hidden-objects.ts';
import { readObjectNames } from './foreign-objects.ts';
import { matchingVersion, matchAt, type Milestone } from './schema-match.ts';

export interface SchemaComparison {
  /** The objects that differ from what the files produce. It is also empty if that could not be determined. */
  readonly differences: readonly ObjectDifference[];
  /** The last version whose files produce the existing schema. */
  readonly fitting?: string;
  /** The objects that are known to belong to other applications. */
  readonly others: readonly string[];
  /** The definer of the views, routines, triggers and events, if it is a single other account. */
  readonly maker?: string;
  /** Messages about what could not be compared. */
  readonly notes: readonly string[];
}

export interface SchemaComparisonOptions {
  readonly set: MigrationSet;
  readonly shadow?: ShadowSettings;
  readonly signal: AbortSignal;
}

/** Checks whether the `taken` files produce the existing schema. It only reads. */
export async function compareExistingSchema(
  journaled: JournaledDatabase,
  options: SchemaComparisonOptions,
  taken: readonly MigrationFile[],
): Promise<SchemaComparison> {
  const { connection, database } = journaled;
  const live = await readSchema(connection, database);
  // This includes another tool's history table, which is not part of the schema.
  const all = await readObjectNames(connection, database);
  const later = options.set.files.filter((file) => !taken.includes(file));
  const steps = stepsOf([...taken, ...later]);
  const count = stepsOf(taken).length;
  const known = await dryRunSteps(journaled, options, { steps, count });
  // If no file counts as applied, every existing object belongs to another application.
  if (typeof known === 'string') return unknown(live, taken.length === 0 ? all : [], known);
  // If all existing objects belong to other applications, the repeatable files' objects must not exist either.
  const repeated = taken.length === 0 ? [] : options.set.files.filter(({ kind }) => kind === 'repeatable');
  const repeatedFrom = steps.length - stepsOf(repeated.filter((file) => !taken.includes(file))).length;
  const knownSteps = { steps: known, repeatedFrom };
  const { differences, otherwiseMade, others } = matchAt(knownSteps, count, live);
  const { drift, unseen } = separateHidden(differences, database, await readGrants(connection));
  const fitting =
    drift.length === 0 ? undefined : matchingVersion(knownSteps, milestonesOf(options.set), live);
  const maker = makerOf(otherwiseMade, live);
  return {
    differences: drift,
    others: [...others, ...all.filter((object) => !live.has(object))],
    notes: unseen.map((text) => `not compared: ${text}`),
    ...(fitting === undefined ? {} : { fitting }),
    ...(maker === undefined ? {} : { maker }),
  };
}

function stepsOf(files: readonly MigrationFile[]): MigrationStep[] {
  return files.flatMap((file) => file.statements.map((statement) => ({ file, statement })));
}

interface StepsToRun {
  readonly steps: readonly MigrationStep[];
  /** The number of steps that count as applied. */
  readonly count: number;
}

/**
 * Returns each step's effect up to the first unknown outcome, or the reason why the applied steps could not be checked.
 */
async function dryRunSteps(
  { connection, database }: JournaledDatabase,
  { shadow, signal }: SchemaComparisonOptions,
  { steps, count }: StepsToRun,
): Promise<readonly DryRunStep[] | string> {
  const unclear = steps.slice(0, count).find(({ file }) => file.unclear !== undefined)?.file.unclear;
  if (unclear !== undefined) return unclear;
  if (shadow === undefined) return 'there is no shadow database';
  try {
    const session = await readSession(connection);
    const request = { shadow, connection, database, session, applied: steps, signal };
    const found = await dryRunHistory(request);
    const open = found.findIndex(isOpen);
    const step = steps[open];
    return step && open < count
      ? openText(step, found[open])
      : found.slice(0, open === -1 ? undefined : open);
  } catch (error) {
    signal.throwIfAborted();
    return reasonOf(error);
  }
}

function unknown(live: Schema, all: readonly string[], reason: string): SchemaComparison {
  const others = all.length === 0 ? [] : [...new Set([...live.keys(), ...all])];
  return {
    differences: [],
    others: others.filter((object) => object !== 'database'),
    notes: [`the schema could not be compared with the files: ${reason}`],
  };
}

/** Returns the cumulative step count for each versioned file. Versioned files come first in a set. */
function milestonesOf({ files }: MigrationSet): Milestone[] {
  let count = 0;
  return files
    .filter(({ kind }) => kind === 'versioned')
    .map(({ version, statements }) => {
      count += statements.length;
      return { version, count };
    });
}

function makerOf(objects: readonly string[], live: Schema): string | undefined {
  const makers = objects.map((object) => /^DEFINER: (.*@.*)$/m.exec(live.get(object) ?? '')?.[1]);
  const [maker, ...more] = new Set(makers.filter((name) => name !== undefined));
  return more.length === 0 ? maker : undefined;
}
