import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, readdir, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { settleSwap } from './clone.ts';

/** Takes and returns the name of the data in each of a member's folders. */
async function settled(before: Readonly<Record<string, string>>): Promise<Record<string, string>> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-clone-'));
  for (const [name, data] of Object.entries(before)) {
    await mkdir(join(folder.path, name));
    await writeFile(join(folder.path, name, 'ibdata1'), data);
  }
  await settleSwap(folder.path);
  const after: Record<string, string> = {};
  for (const name of await readdir(folder.path))
    after[name] = await readFile(join(folder.path, name, 'ibdata1'), 'utf8');
  return after;
}

test('a member that is killed while it installs a clone has either its former data or the clone', async () => {
  assert.deepEqual(await settled({ data: 'former' }), { data: 'former' });
  assert.deepEqual(await settled({ 'data.replacing': 'former' }), { data: 'former' });
  assert.deepEqual(await settled({ data: 'clone', 'data.replacing': 'former', 'data.replaced': 'first' }), {
    data: 'clone',
    'data.replaced': 'first',
    'data.replaced-2': 'former',
  });
});
