/**
 * Models the application version that runs while migrations are applied. It finds how each statement affects that
 * version by replaying the recording, or, where that is impossible, from the names that are removed.
 */
import type { Schema } from '../../schema/fingerprint.ts';
import type { SchemaChange } from '../../schema/schema-difference.ts';
import type { MigrationStep } from '../../shadow/dry-run.ts';
import { changesPlanOnly, changeTraitsOf, type ChangeTraits } from '../change-traits.ts';
import { affectedStatement, findingOf, type LintFinding } from '../finding.ts';
import type { RecordedStatement } from '../recording.ts';
import type { LintRule } from '../rules.ts';
import { lostFindings, lostNames, namedUses, requiredColumns, type RemovedNames } from '../unrecorded.ts';
import { refusedValues } from '../values/refused-values.ts';
import { isConcerned } from './affected-writes.ts';
import type { ReplayBaseline } from './baseline.ts';
import type { TableRows } from './effect.ts';
import type { BehaviorChange } from './outcome.ts';
import { replayAll, type ReplayContext } from './replay-all.ts';
import { trackerOf, type BrokenStatement, type StatementTracker } from './statement-tracker.ts';

/** A migration statement's effect on the schema. */
export interface SchemaStep {
  readonly changed: SchemaChange;
  /** The schema after the statement. */
  readonly schema: Schema;
}

export interface RunningVersionContext extends ReplayContext {
  /** Whether the server rejects a row that lacks a required value. */
  readonly isStrict: boolean;
  /** The tables with synthetic rows. */
  readonly madeUp?: readonly string[];
}

const ruleOf: Readonly<Record<BehaviorChange['how'], LintRule>> = {
  error: 'breaks-statement',
  rows: 'changes-result',
  effect: 'changes-effect',
  warning: 'adds-warning',
};

const guess = {
  severity: 'warning',
  message: 'the running version may miss the rows that are deleted here: those on the shadow are synthetic',
  rewrite: 'make sure that no running version needs such rows',
} as const;

export class RunningVersion {
  readonly #context: RunningVersionContext;
  readonly #baseline: ReplayBaseline;
  readonly #trackers: readonly StatementTracker[];
  readonly #isRecorded: boolean;
  #known: Schema;
  /** The current rows of the baseline's tables. */
  #rows: TableRows;
  readonly #broken: BrokenStatement[] = [];
  readonly #lost: RemovedNames[] = [];
  readonly #traits = new Map<MigrationStep, ChangeTraits>();

  /** @param known the schema that the running version was written for */
  constructor(context: RunningVersionContext, baseline: ReplayBaseline, known: Schema) {
    this.#context = context;
    this.#baseline = baseline;
    this.#trackers = baseline.statements.map(trackerOf);
    this.#isRecorded = baseline.statements.length + baseline.untried.length > 0;
    this.#known = known;
    this.#rows = baseline.rows;
  }

  /** Assumes that the running version knows this schema from now on. */
  replace(known: Schema): void {
    this.#known = known;
  }

  /**
   * Call it after each migration statement.
   * @returns the findings that are already certain
   */
  async after(step: MigrationStep, change: SchemaStep): Promise<LintFinding[]> {
    const names = lostNames({ known: this.#known, changed: change.changed });
    this.#traits.set(step, changeTraitsOf(change.changed, names));
    const unheard = this.#alreadyFailing();
    const found = this.#isRecorded ? await this.#send(step, change) : this.#requiredColumns(step, change);
    if (names.length > 0)
      this.#lost.push({ step, names, unheard: unheard.filter((one) => !this.#broke(one, step)) });
    return found;
  }

  /** Returns the findings that are known only after all statements have run. */
  findings(end: Schema): LintFinding[] {
    if (!this.#isRecorded) return lostFindings(this.#lost, end);
    return brokenFindings([...this.#broken, ...namedUses(this.#lost, end)], this.#traits);
  }

  async #send(step: MigrationStep, { changed }: SchemaStep): Promise<LintFinding[]> {
    const trackers = this.#trackers;
    const seen = { tables: this.#baseline.tables, rows: this.#rows, synthetic: this.#context.madeUp ?? [] };
    const { broken, rows } = await replayAll(this.#context, {
      step,
      trackers,
      seen,
      isData: changed.length === 0,
      isPlanOnly: changesPlanOnly(step.statement.sql, changed),
    });
    this.#rows = rows;
    this.#broken.push(...broken);
    const concerned = trackers.filter(({ known }) => isConcerned(known.done.effect, changed));
    const deviating = new Set(broken.map(({ recorded }) => recorded));
    const traits = this.#traits.get(step) ?? changeTraitsOf(changed, []);
    return refusedValues(this.#context, step, { trackers: concerned, deviating, traits });
  }

  /** Returns the statements whose replay shows nothing, because they already fail. */
  #alreadyFailing(): RecordedStatement[] {
    const refused = this.#trackers.filter(({ refusal }) => refusal !== undefined);
    return [...refused.map(({ known }) => known), ...this.#baseline.untried].map(({ recorded }) => recorded);
  }

  #broke(statement: RecordedStatement, at: MigrationStep): boolean {
    return this.#broken.some(({ step, recorded }) => step === at && recorded === statement);
  }

  #requiredColumns(step: MigrationStep, { changed, schema }: SchemaStep): LintFinding[] {
    // Outside strict mode the server supplies an implicit default.
    if (!this.#context.isStrict) return [];
    const columns = requiredColumns({ known: this.#known, changed }, schema);
    if (columns.length === 0 || step.file.phase === 'contract') return [];
    const message = `an INSERT that gives no value for ${columns.join(', ')} is refused from now on`;
    return [findingOf(step, { rule: 'requires-value', severity: 'warning', message })];
  }
}

/** Returns one finding on the migration for each combination of step, rule and error among the broken statements. */
function brokenFindings(
  broken: readonly BrokenStatement[],
  traits: ReadonlyMap<MigrationStep, ChangeTraits>,
): LintFinding[] {
  const groups = Map.groupBy(
    broken,
    ({ step: { file, statement }, difference: { how, code }, until, isGuess }) =>
      JSON.stringify([file.file, statement.index, how, code ?? 0, until !== undefined, isGuess]),
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (!first) return [];
    const { step, difference } = first;
    const uses = group.map(({ recorded, difference, until }) => ({
      ...affectedStatement(recorded, difference.detail),
      ...(until === undefined ? {} : { until }),
    }));
    const { how, code } = difference;
    return [
      findingOf(step, {
        rule: ruleOf[how],
        uses,
        ...traits.get(step),
        ...(code === undefined ? {} : { code }),
        ...(first.isGuess === true ? guess : {}),
      }),
    ];
  });
}
