/** `hangs.soak.ts` does this to every process. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { until } from '@holdfast/testing/until';
import { WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import {
  freezeAndKill,
  requireReplacedWhenFrozen,
  runningProcesses,
  untilWell,
  watchedApp,
  WITHIN,
} from './hangs.ts';

describe('a process of Holdfast that hangs', { concurrency: true }, () => {
  it('is named, stops the heartbeat, and is replaced', async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await watchedApp(receiver, 'database: { topology: single, memory: 32Mi }');
    await app.must('up', '--detach');
    const proxy = (await runningProcesses(app)).get('sql-proxy') ?? assert.fail();
    const replaced = requireReplacedWhenFrozen(app, 'sql-proxy', [proxy]);
    await until('the heartbeat stops', WITHIN, async () =>
      (await app.run(['notify', 'test'])).stdout.includes('heartbeat: not called, because not all is well'),
    );
    await replaced;
    await untilWell(app, ['sql-proxy']);
    const log = await readFile(app.state.controllerLog, 'utf8');
    const since = log.slice(log.indexOf('does not respond'));
    assert.match(since, /sql-proxy\W+.*the SQL proxy has exited \(killed because it hung\)/);
    assert.doesNotMatch(since, /start the database|database: starting/);
  });

  it('is replaced even if it is the controller', async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await watchedApp(receiver);
    await app.must('up', '--detach');
    await freezeAndKill(app, ['controller']);
  });
});
