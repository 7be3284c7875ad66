/** Maintenance together with a canary, an import and a site, on a machine. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { until } from '@holdfast/testing/until';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { program } from '@holdfast/testing/programs';
import { quoted, services } from '@holdfast/testing/services';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { start } from '@holdfast/backup/testing/shop';
import { createSite } from '../site/sites.ts';
import { maintenanceHoldsEvents } from './quiet-maintenance.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 120_000;

test('a canary passes its smoke test behind the page, and waits for its users', async () => {
  await using app = await AppFolder.create(`name: shop
services:
  web:
    run: ${JSON.stringify(services.counter)}
    instances: { min: 1 }
    env: { GREETING: { value: old } }
    rollout: { steps: [50], hold: 10s }
smoke: [{ path: / }]
`);
  await app.must('up', '--detach');
  await app.must('maintenance', 'on');
  await app.edit('value: old', 'value: new');
  const release = app.start(['up', '--detach'], WITHIN);
  await until('the canary pauses', WITHIN, async () =>
    /no users until maintenance/.test((await app.status()).services[0]?.rollout?.message ?? ''),
  );
  await app.must('maintenance', 'off');
  await release.result;
  const { url } = await app.status();
  await until('the release is complete', WITHIN, async () => (await app.status()).state === 'ready');
  assert.match(await (await fetch(url ?? '')).text(), /"greeting":"new"/);
});

test('an import offers maintenance, restarts the instances, and lets the users back in after a failure too', async () => {
  const file = `name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
  mailer: { run: sleep 600, port: none, instances: { min: 1 } }
database: { topology: single, memory: 32Mi }
`;
  const files = {
    'good.sql': 'CREATE TABLE item (id INT PRIMARY KEY);\n',
    'bad.sql': 'CREATE TABEL item;\n',
  };
  await using app = await AppFolder.create(file, { files });
  await app.must('up', '--detach');
  const { url } = await app.status();
  const pid = async (): Promise<number> => ((await (await fetch(url ?? '')).json()) as { pid: number }).pid;
  const first = await pid();
  assert.equal((await app.run(['database', 'import', 'good.sql', '--maintenance'])).code, 2);

  const failed = await app.run(['database', 'import', 'bad.sql', '--replace', '--maintenance']);
  assert.notEqual(failed.code, 0);
  assert.match(failed.stderr, /maintenance is on[^]*maintenance is off again/);
  assert.equal(await pid(), first);

  const command = [process.execPath, program, 'database', 'import', 'good.sql', '--replace']
    .map(quoted)
    .join(' ');
  const options = { cwd: app.path, input: 'y\n', encoding: 'utf8', timeout: WITHIN } as const;
  const onTerminal = execFileSync(
    'script',
    ['--quiet', '--return', '--command', command, '/dev/null'],
    options,
  );
  assert.match(onTerminal, /Turn maintenance on[^]*have been restarted, and maintenance is off again/);
  const second = await pid();
  assert.notEqual(second, first);

  await app.must('maintenance', 'on');
  await app.must('database', 'import', 'good.sql', '--replace', '--maintenance');
  assert.equal((await fetch(url ?? '')).status, 503, "the user's own maintenance stays on");
});

test("maintenance holds the events of a site's single server, whose fence opens again after a restart", async () => {
  await using s3 = await S3Server.start();
  await using site = await createSite({
    backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint },
    env: s3.env,
  });
  await site.write('.holdfast/secrets/mail/password', 'first');
  await start(site);
  await maintenanceHoldsEvents(
    (...words) => site.run(words),
    async () => {
      await site.must('down');
      await site.must('up', '--detach');
    },
  );
});
