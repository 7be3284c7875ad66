/**
 * Finds which version an existing schema is at, by comparing it with a dry run of the set from an empty database. Pure.
 */

import type { Schema } from '../schema/fingerprint.ts';
import { withoutRolledPartitions } from '../schema/rotated-partitions.ts';
import { difference, type ObjectDifference } from '../schema/schema-difference.ts';
import type { DryRunStep } from '../shadow/dry-run.ts';

export interface SchemaMatch {
  /** The objects that any file creates or changes, and that are not in their expected state at this point. */
  readonly differences: readonly ObjectDifference[];
  /** The objects that differ only in the session settings and definer that they were created with. */
  readonly otherwiseMade: readonly string[];
  /** The objects that no file touches, which belong to other applications. */
  readonly others: readonly string[];
}

type Changes = Pick<DryRunStep, 'changes'>;

/** The steps of a set, with those of repeatable files last. */
export interface KnownSteps {
  readonly steps: readonly Changes[];
  /** The index of the first repeatable step. Objects from there on may already exist, and are recreated. */
  readonly repeatedFrom: number;
}

/** Compares `live` with the expected schema after the first `count` steps. */
export function matchAt({ steps, repeatedFrom }: KnownSteps, count: number, live: Schema): SchemaMatch {
  const expected = expectedAt(steps.slice(0, Math.max(count, repeatedFrom)), count);
  const lasting = withoutRolledPartitions(
    live,
    [...expected].map(([object, text = '']) => [object, text] as const),
  );
  const touched = new Set(steps.flatMap(({ changes }) => changes.map(({ object }) => object)));
  const differing = [...expected]
    .map(([object, text]) => difference(object, text, live.get(object)))
    .filter(({ expected = '', found = '' }) => lasting(expected) !== lasting(found));
  const isOnlyMade = ({ expected, found }: ObjectDifference): boolean =>
    expected !== undefined && found !== undefined && withoutDefiner(expected) === withoutDefiner(found);
  return {
    differences: differing.filter((one) => !isOnlyMade(one)),
    otherwiseMade: differing.filter(isOnlyMade).map(({ object }) => object),
    others: [...live.keys()].filter((object) => object !== 'database' && !touched.has(object)),
  };
}

/**
 * Returns the definition after `count` steps of each object that any step changes, or undefined if it does not exist
 * then.
 */
function expectedAt(steps: readonly Changes[], count: number): ReadonlyMap<string, string | undefined> {
  const objects = new Map<string, string | undefined>();
  for (const [index, { changes }] of steps.entries()) {
    for (const { object, expected: after, found: before } of changes) {
      if (index < count) objects.set(object, after);
      else if (!objects.has(object)) objects.set(object, before);
    }
  }
  return objects;
}

/** The definition lines that describe the session in which a view, routine, trigger or event was created. */
const makerLine =
  /^(?:DEFINER|SQL_MODE|TIME_ZONE|CHARACTER_SET_CLIENT|COLLATION_CONNECTION|DATABASE_COLLATION): .*$/gm;

/** Removes the definer and the session settings from a definition. */
export function withoutDefiner(definition: string): string {
  return definition.replaceAll(makerLine, '');
}

/** The number of steps in all files up to a version. */
export interface Milestone {
  readonly version: string;
  readonly count: number;
}

/** Returns the last version that the schema matches. Versions whose steps are not all known are skipped. */
export function matchingVersion(
  known: KnownSteps,
  milestones: readonly Milestone[],
  live: Schema,
): string | undefined {
  return milestones.findLast(
    ({ count }) => count <= known.steps.length && matchAt(known, count, live).differences.length === 0,
  )?.version;
}
