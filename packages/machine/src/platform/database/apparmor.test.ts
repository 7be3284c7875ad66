import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { requireProgram } from '@holdfast/base/processes';
import { appArmorRemedy } from './apparmor.ts';

const folder = await realpath(await mkdtemp(join(tmpdir(), 'holdfast-apparmor-')));
after(() => rm(folder, { recursive: true }));
const mariadbd = requireProgram('mariadbd', process.env['PATH'] ?? '');
const on = join(folder, 'on');
const off = join(folder, 'off');
const confined = join(folder, 'confined');
const state = { root: join(folder, 'a {shop}') };
await writeFile(on, 'Y\n');
await writeFile(off, 'N\n');
// The real server, for which files in the application's folder cannot be opened.
await writeFile(
  confined,
  `#!/bin/sh\ncase "$1" in *shop*) set -- "$1.denied.cnf" "$2";; esac\nexec ${mariadbd} "$@"\n`,
  { mode: 0o700 },
);

test('a confined server gets rules for exactly the folders that it cannot read', async () => {
  assert.deepEqual((await appArmorRemedy(confined, state, on))?.split('\n'), [
    'add these lines to /etc/apparmor.d/local/mariadbd:',
    `  "${folder}/a \\{shop\\}/" r,`,
    `  "${folder}/a \\{shop\\}/**" rwkl,`,
    'and load them: sudo apparmor_parser -r /etc/apparmor.d/mariadbd',
  ]);
  assert.equal(existsSync(state.root), false);
});

test('AppArmor is not blamed if the server may read, fails for another reason, or AppArmor is off', async () => {
  assert.equal(await appArmorRemedy(mariadbd, state, on), undefined);
  assert.equal(await appArmorRemedy('/bin/false', state, on), undefined);
  assert.equal(await appArmorRemedy(confined, state, off), undefined);
});
