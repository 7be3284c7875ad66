/** Notifications on a machine, with the real delays, a real store and a local receiver. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { identityFile } from '@holdfast/machine/testing';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { until } from '@holdfast/testing/until';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { URL_SECRET, WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';

/** A timeout for a busy machine, in ms. */
const WITHIN = 400_000;

function shop(
  receiver: WebhookReceiver,
  lines: string,
  env: Readonly<Record<string, string>> = {},
): Promise<AppFolder> {
  const file = `name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
notify: { webhook: { secret: alerts, key: webhook }, heartbeat: { from: HEARTBEAT } }
${lines}
`;
  const { webhook, heartbeat } = receiver.urls;
  return AppFolder.create(file, {
    files: { '.holdfast/secrets/alerts/webhook': webhook },
    env: { ...env, HEARTBEAT: heartbeat },
  });
}

describe('notifications on a machine', { concurrency: true }, () => {
  it('sends two messages for a stopped store, through a failing receiver and a restart of the controller', async () => {
    using receiver = await WebhookReceiver.start();
    await using s3 = await S3Server.start();
    const backup = `backup: { to: s3://${BUCKET}/shop, endpoint: '${s3.endpoint}', region: us-east-1 }`;
    await using app = await shop(receiver, `database: { topology: single, memory: 32Mi }\n${backup}`, s3.env);
    await app.must('up', '--detach');
    await until('backups work', WITHIN, async () => (await app.status()).backup?.state === 'ready');
    await app.must('notify', 'test');
    assert.deepEqual(
      receiver.messages.map(({ event }) => event),
      ['test'],
    );

    receiver.status = 500;
    const failed = await app.run(['notify', 'test']);
    assert.equal(failed.code, 1);
    assert.match(failed.stdout, /notify\.webhook: it responded with status 500/);
    const said = [failed, await app.run(['status', '--json']), await app.run(['up', '--dry-run', '--json'])];
    s3.behaviour = 'away';
    await app.must('database', 'shell', '-e', 'CREATE TABLE item (id INT PRIMARY KEY)');
    await until('backups fail', WITHIN, async () => (await app.status()).backup?.state === 'failed');
    const beats = receiver.heartbeats;
    receiver.status = 200;
    // A controller that dies before it has stored the receiver's answer must send the message again.
    await until('the problem is told', WITHIN, async () =>
      (await app.must('logs', 'controller')).stdout.includes('reported the beginning'),
    );
    await app.killController();
    await app.run(['up', '--detach']);
    assert.match(
      (await app.run(['notify', 'test'])).stdout,
      /heartbeat: not called, because not all is well/,
    );
    assert.equal(receiver.heartbeats, beats);

    s3.behaviour = 'correct';
    await until('its end is told', WITHIN, async () => receiver.story.includes('end backup'));
    await until('the heartbeat is back', WITHIN, async () => receiver.heartbeats > beats);
    assert.deepEqual(receiver.story, ['begin backup', 'end backup']);
    const [, ...advice] =
      receiver.messages.find(({ event }) => event === 'begin')?.problem?.command.split(' ') ?? [];
    assert.match((await app.must(...advice)).stdout, /s3:\/\/backups\/shop/);
    said.push(await app.run(['logs', 'controller']));
    assert.ok(!JSON.stringify(said).includes(URL_SECRET));
  });

  it('tells a failed job and a rollback, each with a command that shows why', async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await shop(
      receiver,
      `jobs: { report: { service: web, command: 'echo no paper; exit 3', schedule: '@yearly' } }`,
    );
    await app.must('up', '--detach');
    await app.run(['job', 'run', 'report']);
    await app.edit(JSON.stringify(services.counter), JSON.stringify(services.crashing));
    await app.run(['up', '--detach']);
    await until('both are told', WITHIN, async () => receiver.story.length >= 2);
    assert.deepEqual(receiver.story, ['begin job', 'begin release']);
    const shown = receiver.messages.map(({ problem }) => app.run(problem?.command.split(' ').slice(1) ?? []));
    assert.match((await Promise.all(shown)).map(({ stdout }) => stdout).join(''), /no paper[^]*rolled back/);
  });

  it('tells a failover, but no switchover, release or restart of everything', async () => {
    for (const topology of ['replication', 'galera']) {
      using receiver = await WebhookReceiver.start();
      await using app = await shop(receiver, `database: { topology: ${topology}, memory: 32Mi }`);
      const members = async () => (await app.status()).database.members ?? [];
      const up = async (): Promise<void> => {
        await app.must('up', '--detach');
        await until('all servers are ready', WITHIN, async () =>
          (await members()).every(({ state }) => state === 'ready'),
        );
      };
      await up();
      await app.must('database', 'switchover');
      await app.must('restart', 'web');
      await app.must('down');
      await up();
      await app.must('notify', 'test');
      assert.deepEqual(receiver.story, [], topology);

      await until(
        'a standby is ready',
        WITHIN,
        async () => (await app.run(['database', 'status'])).code === 0,
      );
      const { id = '' } = (await members()).find(({ role }) => role === 'primary') ?? {};
      killNow((JSON.parse(readFileSync(identityFile(app.state, id), 'utf8')) as { pid: number }).pid);
      await until('the failover is told', WITHIN, async () => receiver.story.length > 0);
      await up();
      assert.deepEqual(receiver.story, ['begin failover'], topology);
      assert.match(receiver.messages.at(-1)?.text ?? '', new RegExp(`the primary ${id} failed`));
    }
  });
});
