/** Every process in the list of components is frozen and killed in turn, with the real delays. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SILENCE_LIMITS } from '@holdfast/base/testing';
import { until } from '@holdfast/testing/until';
import { services } from '@holdfast/testing/services';
import { WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import {
  freezeAndKill,
  MACHINE_PROCESSES,
  requireReplacedWhenFrozen,
  runningProcesses,
  untilWell,
  watchedApp,
  WITHIN,
} from './hangs.ts';

/** The second service's stable address needs the service proxy. */
const everything = (
  topology: string,
): string => `  api: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, dependsOn: [web] }
routes: { /: web }
database: { topology: ${topology}, memory: 32Mi }
ledger: { store: database }
backup: { to: ./archive }`;

const OF_SEVERAL_SERVERS = MACHINE_PROCESSES.filter((name) => name.startsWith('database'));
const OF_SINGLE_SERVER = MACHINE_PROCESSES.filter((name) => !name.startsWith('database-'));

describe("Holdfast's own processes", { concurrency: 2 }, () => {
  for (const [topology, names] of [
    ['single', OF_SINGLE_SERVER],
    ['replication', OF_SEVERAL_SERVERS],
  ] as const)
    it(`are each named and replaced when frozen, and replaced when killed (${topology})`, async () => {
      using receiver = await WebhookReceiver.start();
      await using app = await watchedApp(receiver, everything(topology));
      await app.run(['up', '--detach'], WITHIN);
      await freezeAndKill(app, names);
    });

  it('are left running while they are only slow', async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await watchedApp(receiver, everything('single'));
    await app.run(['up', '--detach'], WITHIN);
    await untilWell(app, OF_SINGLE_SERVER);
    const before = await runningProcesses(app);
    const signal = (name: NodeJS.Signals): void => before.forEach((pid) => process.kill(pid, name));
    // As under a tight CPU limit, each gets a twentieth of the time, in slices that are further apart than any usual timeout.
    for (let slowFor = 0; slowFor < 3 * SILENCE_LIMITS.idle; slowFor += 4_000) {
      signal('SIGSTOP');
      await sleep(3_800);
      signal('SIGCONT');
      await sleep(200);
    }
    await untilWell(app, OF_SINGLE_SERVER);
    assert.deepEqual(await runningProcesses(app), before);
  });

  it("include HAProxy's master, without which no reload works", async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await watchedApp(receiver);
    await app.must('up', '--detach');
    await requireReplacedWhenFrozen(app, 'router', [app.pids()['router'] ?? assert.fail()]);
    await untilWell(app, ['router']);
  });

  it('leave a hung controller to up if the file has changed, and down stops one', async () => {
    using receiver = await WebhookReceiver.start();
    await using app = await watchedApp(receiver);
    await app.must('up', '--detach');
    const freeze = (): number => {
      const pid = app.controllerPid() ?? assert.fail();
      process.kill(pid, 'SIGSTOP');
      return pid;
    };
    await app.edit('min: 1', 'min: 2');
    const frozen = freeze();
    await until('the watchdog declines', WITHIN, async () =>
      /was not replaced.*holdfast up --detach/.test(await readFile(app.state.controllerLog, 'utf8')),
    );
    assert.equal(app.controllerPid(), frozen);
    assert.match((await app.run(['status'])).stderr, /replace it if it hangs: holdfast up --detach/);
    const up = await app.run(['up', '--detach'], WITHIN);
    assert.equal(up.code, 0, up.stderr);
    assert.ok('web-2' in app.pids());
    freeze();
    const down = await app.run(['down'], WITHIN);
    assert.equal(down.code, 0, down.stderr);
    await app.requireEnded();
  });
});
