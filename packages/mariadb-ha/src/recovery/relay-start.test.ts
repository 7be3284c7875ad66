import assert from 'node:assert/strict';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { relayStart } from './relay-start.ts';

/** In a file, `f` is a format description, `r` has rows, `c` is a commit, and a digit is a GTID. */
async function startOf(logs: string, applied: number): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'relay-'));
  const names = logs.split(' ');
  for (const name of names) {
    const events = name.split('').map((letter) => {
      const event = Buffer.alloc(31);
      event[4] = { f: 15, r: 23, c: 16 }[letter] ?? 162;
      event[9] = event.length;
      event[19] = Number(letter);
      return event;
    });
    await writeFile(join(folder.path, name), Buffer.concat([Buffer.alloc(4), ...events]));
  }
  const { files, offset } = await relayStart(
    names.map((name) => join(folder.path, name)),
    applied,
  );
  return names.slice(-files.length).join(' ').slice(offset);
}

test('a replay starts after the last split transaction, and only if the server has applied that', async () => {
  assert.equal(await startOf('f1rc f2rc', 0), 'f1rc f2rc');
  assert.equal(await startOf('frc2rc f3rc', 1), '2rc f3rc');
  assert.equal(await startOf('f1r frc f2rc', 2), '2rc');
  await assert.rejects(startOf('f f3rc f4rc', 1), /begins after/);
  for (const logs of ['frc3rc', 'frc', 'f1rc2r frc3rc', 'frc2r frc3rc'])
    await assert.rejects(startOf(logs, 1), /split/, logs);
});
