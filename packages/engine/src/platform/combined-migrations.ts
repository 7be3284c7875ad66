/**
 * Each database has its own migrations, and a release has one step for all of them: it becomes active once every set is applied.
 * This combines their hashes, contracts and observations. With only the main database, each result is that database's own. Pure.
 */
import { defined, shortDigest } from '@holdfast/base';
import type { AppDatabase } from '@holdfast/spec';
import type { ContractObservation, MigrationsObservation } from './observation.ts';

export type NamedDatabase = Pick<AppDatabase, 'name' | 'isMain'>;

/** The hash of one database's files, or of its command. */
export interface DatabaseSet extends NamedDatabase {
  readonly set: string;
}

export function combinedSet(sets: readonly DatabaseSet[]): string | undefined {
  const [first] = sets;
  if (first === undefined || (sets.length === 1 && first.isMain)) return first?.set;
  return shortDigest(JSON.stringify(sets.map(({ name, set }) => `${name} ${set}`).toSorted()));
}

/** Returns the last contract's version of each database as one text, such as `7 accounts:3`. The text is stored. */
export function combinedContract(
  contracts: readonly (NamedDatabase & { readonly version: string | undefined })[],
): string | undefined {
  const words = contracts.flatMap(({ name, isMain, version }) =>
    version === undefined ? [] : `${isMain ? '' : `${name}:`}${version}`,
  );
  return words.length === 0 ? undefined : words.toSorted().join(' ');
}

/** Returns one database's version in the text of `combinedContract`. */
export function contractOf(
  combined: string | undefined,
  { name, isMain }: NamedDatabase,
): string | undefined {
  const word = combined?.split(' ').find((one) => (isMain ? !one.includes(':') : one.startsWith(`${name}:`)));
  return word?.split(':').at(-1);
}

export interface ObservedSet extends NamedDatabase {
  /** The desired set, unless the database no longer has migrations. */
  readonly set: string | undefined;
  readonly observed: Omit<MigrationsObservation, 'contract'>;
}

/** The first of these that any database has is the state of all. */
const STATES = ['running', 'held', 'retry', 'unknown', 'applied'] as const;
const CONTRACT_STATES = ['running', 'held', 'retry', 'pending', 'unknown', 'applied', 'none'] as const;

export function combinedMigrations(all: readonly ObservedSet[]): Omit<MigrationsObservation, 'contract'> {
  const decisive = STATES.flatMap((state) => all.filter(({ observed }) => observed.state === state))[0];
  const sum = (count: 'applied' | 'pending'): number =>
    all.reduce((total, one) => total + one.observed[count], 0);
  if (decisive === undefined) return { state: 'none', applied: 0, pending: 0 };
  const { state, retryAt } = decisive.observed;
  const sets = all.flatMap(({ name, isMain, observed, set: desired }) => {
    const set = observed.set ?? desired;
    return set === undefined ? [] : { name, isMain, set };
  });
  return {
    state,
    applied: sum('applied'),
    pending: sum('pending'),
    ...defined({ set: state === 'unknown' ? undefined : combinedSet(sets), retryAt }),
    ...textsOf(decisive.observed, decisive),
  };
}

export interface ObservedContract extends NamedDatabase {
  readonly contract: ContractObservation | undefined;
}

/** Returns undefined while nothing is known about one of the databases. */
export function combinedContracts(all: readonly ObservedContract[]): ContractObservation | undefined {
  const known = all.flatMap(({ contract, ...database }) => (contract ? { ...database, ...contract } : []));
  const decisive = CONTRACT_STATES.flatMap((state) => known.filter((one) => one.state === state))[0];
  const set = combinedSet(known);
  if (decisive === undefined || set === undefined || known.length < all.length) return undefined;
  const { state, retryAt } = decisive;
  const shown = known.filter((one) => (one.state === 'applied') === (state === 'applied'));
  const files = shown.flatMap(({ name, isMain, files: own }) =>
    own.map((file) => (isMain ? file : `${name}/${file}`)),
  );
  return { set, state, files, ...defined({ retryAt }), ...textsOf(decisive, decisive) };
}

/** Returns whether a database's contract has to be run when the combined one is due. */
export function isContractDue(contract: ContractObservation | undefined): boolean {
  return contract !== undefined && ['pending', 'unknown', 'retry'].includes(contract.state);
}

type Texts = Pick<MigrationsObservation, 'problem' | 'progress'>;

function textsOf({ problem, progress }: Texts, database: NamedDatabase): Texts {
  const about = (text: string | undefined): string | undefined =>
    text === undefined || database.isMain ? text : `in ${database.name}, ${adviceFor(database, text)}`;
  return defined({ problem: about(problem), progress: about(progress) });
}

const COMMANDS_OF_ONE_DATABASE =
  /\bholdfast (?:migrate (?:repair|baseline|take-over|plan|verify|lint|check-tables)|database (?:shell|dump))\b/g;

/** The migrator knows only a URL, so the commands that it recommends lack the database. */
export function adviceFor({ name, isMain }: NamedDatabase, text: string): string {
  return isMain ? text : text.replaceAll(COMMANDS_OF_ONE_DATABASE, `$& --database ${name}`);
}
