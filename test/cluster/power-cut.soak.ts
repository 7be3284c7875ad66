/** What a real file system keeps of a new database when its unflushed writes are lost. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { initialiseDataFolder } from '@holdfast/mariadb-ha/testing';

test('a new data directory is complete after a power cut', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-power-cut-'));
  const shell = (line: string): string => execSync(line, { cwd, encoding: 'utf8' });
  const digests = (): string => shell('find disk/data -type f -exec sha256sum {} + | sort -k 2');
  shell('truncate -s 1G image && mkfs.xfs -q image && mkdir disk && mount -o loop image disk');
  t.after(() => {
    shell('umount disk');
    rmSync(cwd, { recursive: true });
  });
  const searchPath = process.env['PATH'] ?? '';
  await initialiseDataFolder({ folder: join(cwd, 'disk/data'), searchPath, signal: t.signal });
  const before = digests();
  assert.match(before, /help_topic/);
  shell('echo text > disk/unflushed && xfs_io -x -c shutdown disk && umount disk');
  // A node or pod that started meanwhile has inherited the mount, which keeps the file system of `image` in its failed state.
  shell('cp --sparse=always image after && mount -o loop,nouuid after disk');
  assert.equal(shell('cat disk/unflushed 2> /dev/null || true'), '');
  assert.equal(digests(), before);
});
