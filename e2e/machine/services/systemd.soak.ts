/** The unit of `install-service` under a real systemd. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { succeeded } from '../../kubernetes/support/new-user.ts';
import { callAll } from '@holdfast/machine/testing/running-app';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { program } from '@holdfast/testing/programs';
import { services } from '@holdfast/testing/services';
import { boot } from '../support/systemd-container.ts';

const FILE = `name: shop
services:
  counter: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, env: { GREETING: { from: SHOP_SECRET } } }
database: { topology: single, memory: 32Mi }
`;

interface Booted extends AsyncDisposable {
  /** Runs a line that must succeed in the application's folder, and returns its output. */
  shell(line: string): Promise<string>;
}

async function bootWith(app: AppFolder): Promise<Booted> {
  const container = await boot(dirname(app.path));
  return {
    async shell(line) {
      const script = `cd "$2"; holdfast() { "$0" "$PROGRAM" "$@"; }; PROGRAM=$1; ${line}`;
      const command = ['bash', '-ec', script, process.execPath, program, app.path];
      return succeeded(await container.run(command, { SHOP_SECRET: 'saved' })).stdout;
    },
    [Symbol.asyncDispose]: () => container[Symbol.asyncDispose](),
  };
}

test('the unit starts the application at boot, replaces a killed controller, and stops the database in order', async () => {
  await using app = await AppFolder.create(FILE);
  const untilReady = (machine: Booted): Promise<void> =>
    eventually('it is ready', () =>
      machine.shell('holdfast status').then(
        () => true,
        () => false,
      ),
    );
  const visit = async (): Promise<unknown> => (await callAll(await app.routerPort(), ['ann'])).get('ann');
  {
    await using machine = await bootWith(app);
    const said = await machine.shell('holdfast install-service');
    await machine.shell([...said.matchAll(/systemctl .*/g)].map(([line]) => line).join('\n'));
    await untilReady(machine);
    await machine.shell("holdfast database shell -e 'CREATE TABLE kept (id INT PRIMARY KEY)'");
    const pids = app.pids();
    await machine.shell('systemctl kill --kill-whom=main --signal=KILL holdfast-shop');
    await eventually(
      'systemd has restarted it',
      async () => (await machine.shell('systemctl show --value -p NRestarts holdfast-shop')).trim() === '1',
    );
    await untilReady(machine);
    assert.deepEqual(app.pids(), pids);
  }
  await using machine = await bootWith(app);
  await untilReady(machine);
  assert.partialDeepStrictEqual(await visit(), { greeting: 'saved' });
  assert.match(await machine.shell("holdfast database shell -e 'SHOW TABLES'"), /kept/);
  const log = await machine.shell('holdfast logs database --lines 1000');
  assert.match(log, /Shutdown complete/);
  assert.doesNotMatch(log, /crash recovery/i);
  await machine.shell('holdfast down');
  await eventually(
    'the unit has stopped',
    async () =>
      (await machine.shell('systemctl show --value -p ActiveState holdfast-shop')).trim() === 'inactive',
  );
});
