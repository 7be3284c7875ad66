/**
 * Finds the secrets that fit restored data. An archive has a `state/` object for each change of them. Any of those may be missing
 * or damaged, and a restore without the key continues the row under another key.
 */
import { messageOf } from '@holdfast/base';
import type { ApplicationState, UserSecrets } from './archive/application-state.ts';
import { DamagedArchive } from './archive/archive.ts';
import { identityOf } from './archive/keys.ts';
import { WrongKey } from './archive/sealing.ts';

export interface StateQuery {
  /** The keys that the user has named. What they open is preferred to what the installation's own key opens. */
  readonly named?: readonly string[] | undefined;
  /** The entry at which the data is restored. The default is the last one. */
  readonly entry?: number | undefined;
  /** What the file needs. If the fitting object lacks one of these, its neighbours are searched. */
  readonly needed?: NeededValues | undefined;
}

export interface NeededValues {
  /** Each is `SERVICE.VARIABLE`. */
  readonly generated: readonly string[];
  readonly secrets: readonly { readonly secret: string; readonly key?: string }[];
}

export interface StateObjects {
  /** The names of those that exist, oldest first. */
  readonly names: readonly string[];
  /** The names that the restored entry and the last entry have. */
  readonly fitting: string | undefined;
  readonly last: string | undefined;
  /**
   * @param identities the default is every key that the installation and the user have
   * @throws WrongKey or DamagedArchive
   */
  readonly read: (name: string, identities?: readonly string[]) => Promise<ApplicationState>;
  readonly warn: (text: string) => void;
}

/** A ledger adds an object every minute, so a search may have to read thousands. */
const READS_AT_ONCE = 16;
/** A value that the fitting object lacks is looked for in this many others. */
const NEIGHBOURS = 200;

type Read = (name: string) => Promise<ApplicationState>;
type Attempt = { readonly name: string } & (
  | { readonly state: ApplicationState }
  | { readonly error: WrongKey | DamagedArchive }
);

/** Returns the secrets of the fitting object with the rest of the newest one, or null if no key opens any. */
export async function findState(objects: StateObjects, query: StateQuery): Promise<ApplicationState | null> {
  const { named = [], needed } = query;
  const { fitting, last, warn } = objects;
  // An object that an entry names is tried even if it is not listed, so that its loss is reported.
  const names = [...new Set([...objects.names, fitting, last])]
    .filter((name) => name !== undefined)
    .toSorted();
  const newestFirst = names.toReversed();
  const byName = named.length === 0 ? [] : newestFirst;
  const opened = await firstIn(
    attempts(byName, (name) => objects.read(name, named), true),
    warn,
  );
  const newest = opened ?? (await firstIn(attempts(newestFirst, objects.read, false), warn));
  if (newest === undefined) return null;
  const keys = opened && [...named, ...(opened.state.formerKeys ?? []).map(identityOf)];
  const read: Read = (name) => objects.read(name, keys);
  const order = nearestFirst(names, fitting ?? newest.name);
  const found = (await firstIn(attempts(order, read, opened !== undefined), warn)) ?? newest;
  if (found.name !== order[0])
    warn(`the secrets come from ${found.name}, because ${order[0]} cannot be opened. They may be outdated`);
  const others = order.slice(order.indexOf(found.name) + 1).slice(0, NEIGHBOURS);
  const completed = await withNeeded(found.state, needed, attempts(others, read, true));
  const { generated, secrets, formerKeys } = merged(completed, newest.state);
  return { ...newest.state, generated, secrets, formerKeys };
}

/** Older objects come first, because newer ones may have values that were generated after a loss. */
function nearestFirst(names: readonly string[], fitting: string): string[] {
  const split = names.indexOf(fitting) + 1;
  return [...names.slice(0, split).toReversed(), ...names.slice(split)];
}

/** @param passesOtherKeys whether the search goes on behind an object that has another key */
async function* attempts(
  names: readonly string[],
  read: Read,
  passesOtherKeys: boolean,
): AsyncGenerator<Attempt, void> {
  const attempt = (name: string): Promise<Attempt> =>
    read(name).then(
      (state) => ({ name, state }),
      (error: unknown) => {
        if (error instanceof WrongKey || error instanceof DamagedArchive) return { name, error };
        throw error;
      },
    );
  // The first one nearly always opens, so it is read alone.
  for (let start = 0, end = 1; start < names.length; start = end, end += READS_AT_ONCE)
    for (const one of await Promise.all(names.slice(start, end).map(attempt))) {
      if (!passesOtherKeys && 'error' in one && one.error instanceof WrongKey) return;
      yield one;
    }
}

async function firstIn(
  tried: AsyncIterable<Attempt>,
  warn: StateObjects['warn'],
): Promise<Extract<Attempt, { state: unknown }> | undefined> {
  for await (const one of tried) {
    if ('state' in one) return one;
    if (one.error instanceof DamagedArchive) warn(`${messageOf(one.error)}, and is left out`);
  }
  return undefined;
}

/** A secret that was lost shortly before is missing in the fitting object too. */
async function withNeeded(
  fitting: ApplicationState,
  needed: NeededValues | undefined,
  others: AsyncIterable<Attempt>,
): Promise<ApplicationState> {
  let state = fitting;
  if (needed === undefined || countLacking(state, needed) === 0) return state;
  for await (const other of others) {
    const next = 'state' in other ? merged(state, other.state) : state;
    if (countLacking(next, needed) < countLacking(state, needed)) state = next;
    if (countLacking(state, needed) === 0) break;
  }
  return state;
}

function countLacking(state: ApplicationState, { generated, secrets }: NeededValues): number {
  return (
    generated.filter((name) => !(name in state.generated)).length +
    secrets.filter((one) => !hasSecret(state.secrets, one)).length
  );
}

/** Without a key, any will do. */
export function hasSecret(
  secrets: UserSecrets | undefined,
  { secret, key }: { readonly secret: string; readonly key?: string | null },
): boolean {
  const keys = Object.keys(secrets?.[secret] ?? {});
  return typeof key === 'string' ? keys.includes(key) : keys.length > 0;
}

/** The values of `first` win. */
function merged(first: ApplicationState, second: ApplicationState): ApplicationState {
  const secrets = Object.keys({ ...first.secrets, ...second.secrets }).map(
    (name) => [name, { ...second.secrets?.[name], ...first.secrets?.[name] }] as const,
  );
  return {
    ...first,
    generated: { ...second.generated, ...first.generated },
    secrets: Object.fromEntries(secrets),
    formerKeys: [first, second].flatMap(({ key, formerKeys = [] }) => [key, ...formerKeys]),
  };
}
