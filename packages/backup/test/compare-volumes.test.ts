/** `backup verify` compares the latest snapshot of a real folder with its files. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareVolumes } from '../src/verify/compare-volumes.ts';
import type { FileEntry } from '../src/volumes/files/file-entry.ts';
import { listingOf, writeListing, writeSnapshot } from '../src/volumes/snapshots/snapshots.ts';
import { Bench } from './volume-bench.ts';

const FILES = ['a', 'folder/b', 'folder/c'];

test('files that have changed since the snapshot are no difference', async () => {
  const bench = new Bench();
  for (const name of FILES) bench.write(name, name);
  await bench.snapshot();
  bench.write('a', 'longer');
  bench.write('folder/new', 'new');
  assert.deepEqual(await compareVolumes(bench.archive, bench.work), {
    equal: 2,
    changed: 2,
    differing: [],
    uncompared: [],
  });
});

test('an intact snapshot that has other content, or lacks a file, is found', async () => {
  const bench = new Bench();
  for (const name of FILES) bench.write(name, name);
  const snapshot = await bench.snapshot();
  const entries: FileEntry[] = [];
  for await (const entry of listingOf(bench.archive, snapshot)) entries.push(entry);
  const { sha256 = '', chunks = [] } = entries.find(({ path }) => path === 'folder/c') ?? {};
  const forged = entries
    .filter(({ path }) => path !== 'folder/b')
    .map((entry): FileEntry => (entry.path === 'a' ? Object.assign(entry, { sha256, chunks }) : entry));
  const later = bench.now() + 10_000;
  await writeSnapshot(bench.archive, {
    ...snapshot,
    ...(await writeListing(bench.archive, forged)),
    startedAt: later,
    time: later,
  });
  assert.deepEqual((await compareVolumes(bench.archive, bench.work)).differing, [
    { volume: 'files', text: 'a has other content' },
    { volume: 'files', text: 'folder/b is missing from the snapshot' },
  ]);
});
