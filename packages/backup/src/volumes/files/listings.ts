/** Combines listings as streams, so that the number of files does not matter for memory. Pure. */
import { comparePaths, isKnown, parentOf, type FileEntry, type Listing } from './file-entry.ts';

export interface Pair {
  readonly path: string;
  readonly left?: FileEntry;
  readonly right?: FileEntry;
}

/** Yields each path of two listings once, with the entry that each has for it. */
export async function* joined(lefts: Listing, rights: Listing): AsyncGenerator<Pair, void> {
  const others = (async function* (): AsyncGenerator<FileEntry, undefined> {
    yield* rights;
  })();
  try {
    let { value: right } = await others.next();
    for await (const left of lefts) {
      for (
        ;
        right !== undefined && comparePaths(right.path, left.path) < 0;
        right = (await others.next()).value
      )
        yield { path: right.path, right };
      if (right?.path === left.path) {
        yield { path: left.path, left, right };
        right = (await others.next()).value;
      } else yield { path: left.path, left };
    }
    for (; right !== undefined; right = (await others.next()).value) yield { path: right.path, right };
  } finally {
    await others.return(undefined);
  }
}

/** The folders that lead to the current position in a listing. */
export class OpenFolders<Folder extends { readonly path: string }> {
  readonly #folders: Folder[] = [];

  /** Returns the folders that end before this path, innermost first. */
  advanceTo(path: string): Folder[] {
    const kept = this.#folders.findLastIndex((one) => one.path === '' || path.startsWith(`${one.path}/`));
    return this.#folders.splice(kept + 1).toReversed();
  }

  /** Returns the folder that directly contains this path, if the listing had it. */
  parentOf(path: string): Folder | undefined {
    this.advanceTo(path);
    const folder = this.#folders.at(-1);
    return folder?.path === parentOf(path) ? folder : undefined;
  }

  enter(folder: Folder): void {
    this.#folders.push(folder);
  }
}

/**
 * Returns the files as they were at a time between two snapshots, as far as the two can tell. Rows that were committed by then may
 * name a file that only the later snapshot has, and a file that was deleted afterwards is only in the earlier one.
 */
export async function* asOf(time: number, earlier: Listing, later: Listing): AsyncGenerator<FileEntry, void> {
  const folders = new OpenFolders<{ readonly path: string; readonly isSettled: boolean }>();
  for await (const pair of joined(earlier, later)) {
    const { path } = pair;
    const parent = folders.parentOf(path);
    if (parent === undefined && path !== '') continue;
    const entry = versionAt(time, pair, parent?.isSettled === true);
    if (entry === undefined) continue;
    if (entry.kind === 'folder') folders.enter({ path, isSettled: isSettled(time, pair) });
    yield entry;
  }
}

/** The later snapshot shows which names such a folder had at that time, because it has not changed since. */
function isSettled(time: number, { left, right }: Pair): boolean {
  return right?.kind === 'folder' && right.changed <= time && left?.created === right.created;
}

function versionAt(time: number, { path, left, right }: Pair, isInSettled: boolean): FileEntry | undefined {
  if (right === undefined) return isInSettled ? undefined : left;
  if (!isKnown(right)) return left;
  if (left?.kind === right.kind) return right.changed <= time ? right : left;
  return right.created <= time || path === '' ? right : left;
}

/** Maps items in their order, with this many calls in progress at once. */
export async function* mapAhead<Item, Result>(
  items: AsyncIterable<Item>,
  concurrency: number,
  map: (item: Item) => Promise<Result>,
): AsyncGenerator<Result, void> {
  const running: Promise<Result>[] = [];
  try {
    for await (const item of items) {
      const result = map(item);
      // Its failure is thrown when its turn comes.
      result.catch(() => undefined);
      if (running.push(result) >= concurrency) yield await (running.shift() as Promise<Result>);
    }
    while (running.length > 0) yield await (running.shift() as Promise<Result>);
  } finally {
    await Promise.allSettled(running);
  }
}
