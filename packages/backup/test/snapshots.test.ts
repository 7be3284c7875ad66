/** Snapshots and restores of real folders, directly and through a volume agent's API. It needs no database. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { describe, it, test } from 'node:test';
import { pollUntil } from '@holdfast/base';
import { groupTls } from '@holdfast/mariadb-ha/accounts';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { Archive } from '../src/archive/archive.ts';
import { holdArchive } from '../src/archive/retention.ts';
import type { LogArchiver } from '../src/archiver/log-archiver.ts';
import { VolumeKeeper } from '../src/archiver/volume-keeper.ts';
import { verifySnapshots } from '../src/verify/verify.ts';
import type { FileEntry } from '../src/volumes/files/file-entry.ts';
import { LocalVolume } from '../src/volumes/files/local-volume.ts';
import { unknownEntry } from '../src/volumes/files/read-folder.ts';
import { removeTree } from '../src/volumes/files/write-folder.ts';
import { retainSnapshots } from '../src/volumes/snapshots/snapshot-retention.ts';
import { listSnapshots, writeListing, writeSnapshot } from '../src/volumes/snapshots/snapshots.ts';
import type { TakenSnapshot } from '../src/volumes/snapshots/take-snapshot.ts';
import { ageKey } from './shop.ts';
import {
  Bench,
  certificate,
  described,
  listening,
  temporary,
  throughAgent,
  VOLUMES,
} from './volume-bench.ts';

const NOBODY = 65_534;

function writeOddFiles(bench: Bench): void {
  const { folder } = bench;
  for (const name of [
    'a b\n',
    '-',
    '--help',
    'ü/日本',
    'back\\x2fslash',
    '$(touch x)',
    'a-b',
    'a/b',
    '%2e',
    '.hidden',
    'x'.repeat(255),
  ])
    bench.write(name, name);
  bench.write('empty', '');
  bench.write('large', Buffer.concat([Buffer.alloc(8 * 1024 ** 2), randomBytes(1_000)]));
  bench.write('locked/private', 'secret', 0o400);
  bench.write('program', '#!/bin/sh', 0o755);
  fs.writeFileSync(Buffer.concat([Buffer.from(`${folder}/`), Buffer.from([0xff, 0xfe])]), 'not UTF-8');
  fs.mkdirSync(join(folder, 'nothing/inside'), { recursive: true });
  fs.symlinkSync(temporary, join(folder, 'outside'));
  fs.symlinkSync('no such\nfile', join(folder, 'dangling'));
  fs.utimesSync(join(folder, 'program'), 86_400.123_5, 86_400.123_5);
  fs.chmodSync(join(folder, 'locked'), 0o500);
  if (process.getuid?.() === 0) fs.chownSync(join(folder, 'a/b'), 33, 34);
}

for (const [how, reach] of [
  ['as a folder', undefined],
  ['behind its agent', throughAgent],
] as const)
  describe(`a volume ${how}`, () => {
    it('is restored exactly, whatever its names, and that can be undone', async () => {
      const bench = new Bench(reach);
      writeOddFiles(bench);
      const before = described(bench.folder);
      const snapshot = await bench.snapshot();
      for (const name of bench.names().filter((one) => one !== 'large'))
        await removeTree(Buffer.from(join(bench.folder, name)));
      bench.write('outside/new', 'a folder where a link was');
      bench.write('a', 'a file where a folder was');
      const later = described(bench.folder);
      const undo = await bench.restore(snapshot);
      assert.equal(described(bench.folder), before);
      await bench.restore(undo);
      assert.equal(described(bench.folder), later);
      assert.deepEqual(bench.warnings, []);
    });

    it('is left as it is when the archive lacks a chunk or has a wrong one', async () => {
      const bench = new Bench(reach);
      for (const name of ['a', 'b']) bench.write(name, name);
      const snapshot = await bench.snapshot();
      bench.write('a', 'new');
      bench.write('b', 'new');
      const before = described(bench.folder);
      const [a = '', b = ''] = bench.chunks();
      bench.store.objects.set(a, bench.store.objects.get(b) ?? assert.fail());
      await assert.rejects(
        bench.restore(snapshot),
        /nothing was changed: [ab]: memory\/chunks\/\S+ is truncated or altered/,
      );
      bench.store.objects.delete(a);
      await assert.rejects(
        bench.restore(snapshot),
        /nothing was changed: [ab]: memory\/chunks\/.* is missing/,
      );
      assert.equal(described(bench.folder), before);
    });

    it('stores the last content of a file that changes while it is read, and goes on without one that vanishes', async () => {
      const bench = new Bench(reach);
      for (const name of ['grows', 'once', 'z/gone']) bench.write(name, '1');
      bench.onRead = (path) => {
        fs.rmSync(join(bench.folder, 'z'), { recursive: true, force: true });
        if (path === 'grows' || (path === 'once' && bench.read('once') === '1'))
          fs.appendFileSync(join(bench.folder, path), '2');
      };
      const snapshot = await bench.snapshot();
      assert.deepEqual([snapshot.changing, snapshot.problem], [1, undefined]);
      await bench.restore(snapshot);
      assert.deepEqual([bench.read('grows'), bench.read('once')], ['122', '12']);
    });
  });

test('an agent serves nobody without the certificate', async () => {
  await using agent = await listening(new LocalVolume(temporary));
  const stranger = { ...groupTls(makeGroupCertificate()), ca: certificate };
  const sent = get({ host: '127.0.0.1', port: agent.port, path: '/isSwapping', ...stranger });
  await assert.rejects(once(sent, 'response'));
});

test('unchanged files are not read again, and of a changed one only the changed chunks are uploaded', async () => {
  const bench = new Bench();
  bench.write('large', randomBytes(9 * 1024 ** 2));
  for (const name of ['a', 'b']) bench.write(name, name);
  await bench.snapshot();
  const first = bench.chunks().length;
  await bench.snapshot();
  assert.deepEqual([bench.reads, bench.chunks().length], [[], first]);
  fs.appendFileSync(join(bench.folder, 'large'), 'more');
  fs.renameSync(join(bench.folder, 'b'), join(bench.folder, 'c'));
  await bench.snapshot();
  // The new chunks are the end of the large file, and the listing.
  assert.deepEqual([bench.reads.toSorted(), bench.chunks().length], [['c', 'large'], first + 2]);
});

test('the backup process takes a snapshot when it starts, and at each tick of the schedule', async (t) => {
  const { archive, work } = new Bench();
  const settings = { ...work.installation.settings, snapshots: '*/15 * * * *' };
  const volumes = { ...work.installation.volumes, list: () => Promise.resolve(['files']) };
  const flushed: number[] = [];
  let time = Date.parse('2026-03-01T10:14:00Z');
  const deps = {
    archive,
    installation: { ...work.installation, settings, volumes },
    log: assert.fail,
    now: () => time,
  };
  const keeper = new VolumeKeeper(
    { ...deps, archiver: { head: {}, flush: (until: number) => void flushed.push(until) } as LogArchiver },
    { known: undefined },
  );
  void keeper.run(t.signal);
  for (const _ of ['start', 'tick']) {
    await pollUntil(() => keeper.facts?.lastRound === time, { interval: 10, signal: t.signal });
    time += 60_000;
  }
  assert.deepEqual(
    (await listSnapshots(archive)).get('files')?.map((one) => one.time),
    flushed,
  );
  assert.equal(flushed.length, 2);
});

test('a link that replaces a folder during a snapshot is not followed', async () => {
  const bench = new Bench();
  const other = new Bench();
  other.write('file', 'outside');
  fs.symlinkSync(other.folder, join(bench.folder, 'folder'));
  assert.equal(
    await new LocalVolume(bench.folder).read({ tree: 'live', path: 'folder/file', size: 7 }),
    'vanished',
  );
});

test('a restore refuses paths that lead out of the volume, also through a link', async () => {
  const outside = new Bench();
  const folder = (path: string): FileEntry => ({ ...unknownEntry('vanished', path), kind: 'folder' });
  const link: FileEntry = { ...folder('link'), kind: 'link', target: outside.folder };
  for (const entries of [
    [folder('../escaped')],
    [folder(`${outside.folder}/escaped`)],
    [link, folder('link/escaped')],
    [link, folder('link'), folder('link/escaped')],
  ]) {
    const bench = new Bench();
    const about = { volume: 'files', startedAt: 1, time: 1, keys: '', changing: 0 };
    await writeSnapshot(bench.archive, {
      ...about,
      ...(await writeListing(bench.archive, [folder(''), ...entries])),
    });
    await assert.rejects(
      bench.restore(about),
      /nothing was changed: .*(lead out of the volume|misplaced path)/,
    );
    assert.deepEqual([bench.names(), outside.names()], [[], []]);
  }
  await using volume = new LocalVolume(new Bench().folder);
  await volume.beginRestore();
  await volume.stage(link);
  await assert.rejects(volume.stage(folder('link/escaped')), /would lead out of the volume/);
});

test('a restore repairs a file whose size and time are right, and one that is written to meanwhile', async () => {
  const bench = new Bench();
  for (const name of ['rotten', 'written']) bench.write(name, 'good');
  const rotten = join(bench.folder, 'rotten');
  const written = join(bench.folder, 'written');
  fs.utimesSync(rotten, 1, 1);
  const snapshot = await bench.snapshot();
  bench.write('rotten', 'evil');
  fs.utimesSync(rotten, 1, 1);
  const undo = await bench.restore(snapshot, () => fs.appendFileSync(written, ' and more'));
  assert.deepEqual([bench.read('rotten'), bench.read('written')], ['good', 'good']);
  await bench.restore(undo);
  assert.deepEqual([bench.read('rotten'), bench.read('written')], ['evil', 'good and more']);
});

test('replaced files are deleted only once their chunks in the archive are intact', async () => {
  const bench = new Bench();
  const snapshot = await bench.snapshot();
  bench.write('new', 'the only copy');
  await bench.snapshot();
  bench.store.objects.set(bench.chunks()[1] ?? '', Buffer.from('damaged'));
  await bench.restore(await bench.restore(snapshot));
  assert.equal(bench.read('new'), 'the only copy');
});

test('replaced files that the archive does not get stay in the volume, outside its snapshots', async () => {
  const bench = new Bench();
  const snapshot = await bench.snapshot();
  bench.write('only copy', 'kept');
  await bench.restore(snapshot, undefined, false);
  const [, folder] = /stay in its folder (\S+)\. /.exec(bench.warnings.join()) ?? [];
  assert.equal(bench.read(`${folder}/only copy`), 'kept');
  assert.equal((await bench.snapshot()).files, 0);
});

test('a restore that is killed loses no file, and snapshots wait for the next one', async () => {
  const bench = new Bench();
  bench.write('old', 'old');
  const snapshot = await bench.snapshot();
  bench.write('new', 'new');
  await (await bench.begin(snapshot)).stage();
  assert.equal((await bench.snapshot()).files, 2);
  const killed = await bench.begin(snapshot);
  await killed.stage();
  await killed.swap();
  await assert.rejects(bench.snapshot(), /has not finished swapping/);
  await bench.restore(snapshot);
  const [work, ...others] = bench.names();
  assert.deepEqual([bench.read(`${work}/replaced/new`), others], ['new', ['old']]);
  assert.equal((await bench.snapshot()).files, 1);
});

test("without root's privileges, read-only folders are restored, and an unreadable file is named", async (t) => {
  const bench = new Bench();
  if (process.getuid?.() === 0) {
    fs.chmodSync(temporary, 0o755);
    fs.chownSync(bench.folder, NOBODY, 0);
    process.seteuid?.(NOBODY);
    t.after(() => process.seteuid?.(0));
  }
  bench.write('locked/inner/file', 'content', 0o400);
  for (const name of ['locked/inner', 'locked']) fs.chmodSync(join(bench.folder, name), 0o500);
  await bench.restore(await bench.snapshot());
  assert.deepEqual(
    [bench.names(), fs.statSync(join(bench.folder, 'locked')).mode & 0o777],
    [['locked'], 0o500],
  );
  bench.write('closed', 'content', 0);
  const { files, problem } = await bench.snapshot();
  assert.deepEqual([files, problem], [1, '1 file or folder cannot be read, such as closed']);
});

test('retention keeps what the kept snapshots need, and waits for a restore', async () => {
  const bench = new Bench();
  const snapshots: TakenSnapshot[] = [];
  bench.write('constant', 'constant');
  for (const content of ['1', '22', '333']) {
    bench.write('changing', content);
    snapshots.push(await bench.snapshot());
  }
  const [, second = assert.fail()] = snapshots;
  const retain = (volumes = VOLUMES, start = second.time + 0.5): Promise<number> =>
    retainSnapshots(bench.archive, { start, volumes, now: Date.now() });
  {
    await using _ = await holdArchive(bench.archive);
    assert.equal(await retain(), 0);
  }
  // A locked snapshot stays, and so does all that it needs.
  bench.store.isLocked = (name) => name.startsWith('snapshots/');
  assert.equal(await retain(), 0);
  bench.store.isLocked = () => false;
  // These are the first snapshot's note, its listing and its version of the file.
  assert.equal(await retain(), 3);
  await bench.restore(second);
  assert.deepEqual([bench.read('changing'), await verifySnapshots(bench.archive, bench.work)], ['22', 2]);
  await retain(VOLUMES, Infinity);
  assert.equal(await verifySnapshots(bench.archive, bench.work), 2);
  // The time for which a volume's last snapshot is kept begins when it leaves the backups.
  await retain([], Infinity);
  assert.equal(await verifySnapshots(bench.archive, bench.work), 2);
  await retain([], Infinity);
  assert.deepEqual([...bench.store.objects.keys()], []);
});

test('a verification finds a damaged chunk, and a repairing snapshot replaces it', async () => {
  const bench = new Bench();
  bench.write('a', randomBytes(1_000));
  await bench.snapshot();
  for (const name of bench.chunks()) {
    bench.store.objects.set(name, bench.store.objects.get(name)?.subarray(0, 40) ?? assert.fail());
    await assert.rejects(verifySnapshots(bench.archive, bench.work), /is truncated/);
    await bench.snapshot(true);
    assert.equal(await verifySnapshots(bench.archive, bench.work), 1);
  }
});

test('a key that is added later opens a whole snapshot, with the commands in the manual', async () => {
  const bench = new Bench();
  const target = new Bench();
  const { identity, recipient } = ageKey();
  writeOddFiles(bench);
  await bench.snapshot();
  for (const name of bench.chunks()) bench.store.objects.set(name, Buffer.from('must not be used'));
  bench.archive = new Archive(bench.store, { ...bench.archive.keys, recipients: [recipient] });
  await bench.snapshot();
  const copy = new Bench();
  for (const [name, content] of bench.store.objects) copy.write(name, content);
  copy.write('key.txt', identity);
  const [, commands = ''] =
    /### A volume[^]*?```sh\n([^]*?)```/.exec(fs.readFileSync('docs/internals/backup-format.md', 'utf8')) ??
    [];
  const env = {
    PATH: process.env['PATH'],
    ARCHIVE: copy.folder,
    KEY: join(copy.folder, 'key.txt'),
    VOLUME: 'files',
  };
  execFileSync('bash', ['--norc', '-c', commands], { cwd: target.folder, env });
  const format = '%p %y %m %Ts -> %l';
  assert.equal(described(target.folder, format), described(bench.folder, format));
});
