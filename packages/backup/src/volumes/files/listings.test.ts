import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { comparePaths, entryLine, isSafePath, parentOf, parseEntry, type FileEntry } from './file-entry.ts';
import { asOf } from './listings.ts';

const SEEDED = { seed: 39, numRuns: 500 };

function entry(path: string, kind: FileEntry['kind'], created: number, changed = created): FileEntry {
  return { kind, path, mode: 0o644, uid: 1, gid: 2, modified: changed, changed, created, size: 0 };
}

async function merged(time: number, earlier: FileEntry[], later: FileEntry[]): Promise<FileEntry[]> {
  const all: FileEntry[] = [];
  for await (const one of asOf(time, earlier, later)) all.push(one);
  return all;
}

test('any name and any link target survives its line, which has no other spaces or line ends', async () => {
  const bytes = fc.uint8Array({ min: 1, minLength: 1 }).map((array) => Buffer.from(array).toString('latin1'));
  const text = fc.oneof(bytes, fc.constantFrom('-', '\\x2f', 'a b\n', '\\'));
  await fc.assert(
    fc.property(text.filter(isSafePath), text, fc.integer(), (path, target, time) => {
      const link = { ...entry(path, 'link', time), target };
      assert.deepEqual(parseEntry(entryLine(link)), link);
      assert.match(entryLine(link), /^([!-~]+ ){10}[!-~]+\n$/);
    }),
    SEEDED,
  );
});

test('a path that could leave the volume is not an entry', () => {
  const line = (name: string): string => `folder 755 0 0 0 0 0 0 - ${name} -`;
  assert.equal(parseEntry(line('./a/b'))?.path, 'a/b');
  const names = [
    '..',
    './..',
    './a/../..',
    './\\x2e\\x2e',
    './a\\x2f..',
    '/etc',
    './/etc',
    './a\\x00',
    './',
    './\u012e\u012e',
    './.holdfast-restore-1',
  ];
  assert.deepEqual(
    names.filter((name) => parseEntry(line(name)) !== undefined),
    [],
  );
});

test('a file that was deleted before the time stays deleted, unless its folder has changed again', async () => {
  const earlier = [entry('', 'folder', 0), entry('a', 'file', 1)];
  assert.equal((await merged(10, earlier, [entry('', 'folder', 0, 5)])).length, 1);
  assert.equal((await merged(10, earlier, [entry('', 'folder', 0, 15)])).length, 2);
});

test('a file that vanished during the later snapshot, or could not be read, comes from the earlier one', async () => {
  const earlier = [entry('', 'folder', 0), entry('a', 'folder', 1), entry('a/b', 'file', 1)];
  for (const kind of ['vanished', 'unreadable'] as const)
    assert.deepEqual(await merged(10, earlier, [entry('', 'folder', 0), entry('a', kind, 0)]), earlier);
});

/** Step N happens at time N, and creates, changes or deletes one path. */
function statesOf(steps: readonly (readonly [path: string, action: string])[]): FileEntry[][] {
  const files = new Map([['', entry('', 'folder', 0)]]);
  const states = [[...files.values()]];
  for (const [index, [path, action]] of steps.entries()) {
    const now = index + 1;
    const parent = files.get(parentOf(path));
    const known = files.get(path);
    if (known?.kind === 'file' && action === 'file') files.set(path, entry(path, 'file', known.created, now));
    else if (parent?.kind === 'folder') {
      for (const name of [...files.keys()].filter((one) => `${one}/`.startsWith(`${path}/`)))
        files.delete(name);
      if (action !== 'delete') files.set(path, entry(path, action as 'file', now));
      files.set(parent.path, { ...parent, changed: now });
    }
    states.push([...files.values()].toSorted((a, b) => comparePaths(a.path, b.path)));
  }
  return states;
}

function assertFits(
  result: readonly FileEntry[],
  time: number,
  states: readonly (FileEntry[] | undefined)[],
): void {
  const [earlier = [], then = [], later = []] = states;
  const at = (path: string): FileEntry | undefined => result.find((one) => one.path === path);
  assert.ok(result.every((one) => one.created <= time && at(parentOf(one.path))?.kind === 'folder'));
  for (const one of then.filter(({ kind }) => kind === 'file')) {
    if ([...earlier, ...later].includes(one)) assert.deepEqual(at(one.path), one);
    if (later.some(({ path, created }) => path === one.path && created === one.created))
      assert.equal(at(one.path)?.kind, 'file');
  }
}

test('two snapshots give every file of a time that has lasted, nothing that was created later, and a valid tree', async () => {
  const step = fc.tuple(
    fc.constantFrom('a', 'a-', 'a/b', 'a/c', 'a/b/d', 'e'),
    fc.constantFrom('file', 'folder', 'folder', 'delete'),
  );
  const times = fc
    .array(fc.nat(20), { minLength: 3, maxLength: 3 })
    .map((three) => three.toSorted((a, b) => a - b));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 20 }), times, async (steps, three) => {
      const states = three.map((at) => statesOf(steps)[at]);
      const time = three[1] ?? 0;
      assertFits(await merged(time, states[0] ?? [], states[2] ?? []), time, states);
    }),
    { ...SEEDED, numRuns: 2_000 },
  );
});
