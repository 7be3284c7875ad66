/** A lazy import of an entry point, or one import in a shared file, can make a small process load a large library. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { program } from '@holdfast/testing/programs';

/** A text that only the code of each library has. */
const LIBRARIES = { mysql2: 'POOL_NOEXIST', yaml: 'BAD_SCALAR_START' };

const REPORT_LOADS = `
  import { registerHooks } from 'node:module';
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      for (const [name, text] of Object.entries(${JSON.stringify(LIBRARIES)}))
        if (String(loaded.source).includes(text)) console.error('loaded ' + name);
      return loaded;
    },
  });`;

/** The command fails in an empty folder, after it has loaded its code. */
function librariesOf(command: string): string[] {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'holdfast-loads-'));
  const args = [
    `--import=data:text/javascript,${encodeURIComponent(REPORT_LOADS)}`,
    program,
    ...command.split(' '),
  ];
  const { stderr } = spawnSync(process.execPath, args, { cwd: folder.path, env: {}, encoding: 'utf8' });
  assert.doesNotMatch(stderr, /unknown command/);
  return [...new Set(stderr.match(/(?<=^loaded ).*/gm))].toSorted();
}

test('status and the processes in every pod load neither the parser nor the database driver', () => {
  for (const command of ['status', 'sidecar', 'sql-proxy'])
    assert.deepEqual(librariesOf(command), [], command);
  assert.deepEqual(librariesOf('up --dry-run'), ['yaml']);
  assert.deepEqual(librariesOf('controller'), ['mysql2', 'yaml']);
});
