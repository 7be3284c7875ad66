import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from './parse.ts';
import { volumesWithoutBackup } from './unprotected-volumes.ts';

test('a volume is named unless it is backed up, or left out on purpose', () => {
  const volumes = { uploads: { path: '/uploads' }, cache: { path: '/cache', backup: false } };
  const file = { name: 'shop', services: { web: { image: 'web', volumes } } };
  assert.deepEqual(volumesWithoutBackup(appFromData(file)), ['uploads']);
  const backedUp = { ...file, database: { topology: 'single' }, backup: { to: '../backups' } };
  assert.equal(volumesWithoutBackup(appFromData(backedUp)), undefined);
});
