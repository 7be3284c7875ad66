/** Incidents in the dashboard, on a machine with replication. */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { fixture } from '@holdfast/testing/programs';
import { FILES, goThroughIncidents, shopFile } from './incidents.ts';

test('incidents on a machine are handled from the dashboard', async (t) => {
  await using s3 = await S3Server.start();
  const file = shopFile({
    topology: 'replication',
    s3,
    web: { run: 'node server.cjs' },
    notes: { run: `node ${fixture('sessions/test/fixtures/notes')}` },
    driver: createRequire(import.meta.url).resolve('mysql2/promise'),
    router: { port: 0 },
  });
  await using folder = await AppFolder.create(file, { files: FILES, env: s3.env });
  // Two clones, the first backup and the migration take turns, which on a busy machine takes longer than a command's usual limit.
  const { code, stderr } = await folder.run(['up', '--detach'], 240_000);
  assert.equal(code, 0, stderr);
  await goThroughIncidents(t, {
    folder,
    url: (await folder.status()).url ?? '',
    s3,
    flags: [],
    release: ['up', '--detach'],
    async signal(server, signal) {
      for (const { id, pid } of folder.processes()) if (id === server) process.kill(pid, signal);
    },
  });
});
