import assert from 'node:assert/strict';
import { mkdir, mkdtemp, mkdtempDisposable, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { claimData } from './data-version.ts';

test('a newer series blocks an older one, whichever program recorded it', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-version-'));
  const keepsOut = (error: unknown): boolean => error instanceof UserError && /11\.4/.test(error.message);
  try {
    await mkdir(join(folder, 'data'));
    await claimData(folder, '10.11.19');
    await claimData(folder, '10.11.2');
    await assert.rejects(claimData(folder, '11.4.3'), /Use MariaDB 10\.11 again, or .*upgradeTo: "11\.4"/);
    await claimData(folder, '11.4.3', '11.4');
    await assert.rejects(claimData(folder, '10.11.19'), keepsOut);
    await rm(join(folder, 'mariadb-version'));
    await claimData(folder, '10.11.19');
    await writeFile(join(folder, 'data', 'mariadb_upgrade_info'), '11.4.3-MariaDB');
    await assert.rejects(claimData(folder, '10.11.19'), keepsOut);
  } finally {
    await rm(folder, { recursive: true });
  }
});

test('data is converted to an untested series only if the file names that series', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-version-'));
  const refusal = /Use MariaDB 11\.8 again, or .* database\.upgradeTo: "12\.3"/;
  await claimData(folder.path, '11.8.3');
  await assert.rejects(claimData(folder.path, '12.3.2'), refusal);
  await assert.rejects(claimData(folder.path, '12.3.2', '12.2'), refusal);
  // A refusal leaves no trace that would keep the former series out.
  await claimData(folder.path, '11.8.3');
  await claimData(folder.path, '12.3.2', '12.3');
  await claimData(folder.path, '12.3.3');
});
