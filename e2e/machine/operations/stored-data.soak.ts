/** Each release stores data with its own code and real servers, and this version opens it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { idsIn, IN_FOLDER, must, ORDERS } from '@holdfast/backup/testing/shop';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { statusWhen } from '@holdfast/machine/testing/running-services';
import { until } from '@holdfast/testing/command';
import { checkOut } from '@holdfast/testing/released';
import { services } from '@holdfast/testing/services';

const COMMAND_TIMEOUT_MS = 300_000;

const RELEASES = [
  { version: '0.1.0', commit: 'b4f2f80', topology: 'single', hasLedger: false, hasBackups: false },
  { version: '0.2.0', commit: 'c813e8b', topology: 'replication', hasLedger: true, hasBackups: false },
  { version: '0.3.0', commit: 'a47f8cd6', topology: 'galera', hasLedger: true, hasBackups: true },
  { version: '0.4.0', commit: '4bb1378f', topology: 'replication', hasLedger: true, hasBackups: true },
  { version: '0.5.0', commit: '9b2e9b6c', topology: 'single', hasLedger: true, hasBackups: true },
];

for (const { version, commit, topology, hasLedger, hasBackups } of RELEASES)
  test(`what ${version} stored with the topology ${topology} opens whole`, async (t) => {
    await using released = await checkOut(commit);
    if (released === undefined) return t.skip(`this clone lacks the commit ${commit}: git fetch --unshallow`);
    const file = `name: shop
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
database: { topology: ${topology} }
migrations: { path: ./migrations }
${hasLedger ? 'ledger: { store: database }' : ''}
${hasBackups ? `backup: { ${IN_FOLDER} }` : ''}
`;
    await using app = await AppFolder.create(file, { files: ORDERS });
    const old = (args: readonly string[], input = ''): string =>
      execFileSync(process.execPath, [released.program, ...args], {
        cwd: app.path,
        timeout: COMMAND_TIMEOUT_MS,
        stdio: 'pipe',
        encoding: 'utf8',
        input,
      });
    // Such a migration fails on the primary key if a lost journal lets it run again.
    const addOrder = (id: number): Promise<void> =>
      app.write(`migrations/V${id}__order.sql`, `INSERT INTO orders VALUES (${id}, 'note');\n`);

    old(['up', '--detach']);
    if (hasBackups) await until(`${version} has a backup`, () => isBackedUp(old(['status', '--json'])));
    await addOrder(2);
    await addOrder(3);
    old(['up', '--detach']);
    const append = ['ledger', 'append', 'payments', '--key', 'first'];
    const receipt = hasLedger ? old(append, 'paid') : '';
    old(['down']);

    await addOrder(4);
    await must(app, 'up', '--detach');
    await statusWhen(app, 'every server is ready', ({ database: { members = [] } }) =>
      members.every(({ state }) => state === 'ready'),
    );
    assert.equal(await idsIn(app), '2,3,4');
    await must(app, 'migrate', 'verify');
    if (hasLedger) {
      const repeated = await app.pipe('paid', append);
      assert.deepEqual(JSON.parse(repeated.stdout), JSON.parse(receipt));
      assert.match(await must(app, 'ledger', 'verify', 'payments'), /whole and unchanged: 1 entr/);
    }
    if (hasBackups) {
      // Only the old release's base backup and log lead to this moment.
      await must(app, 'restore', '--before', 'V3', '--table', 'orders', '--as', 'saved');
      assert.equal(await idsIn(app, 'saved'), '2');
    }
    await must(app, 'down');
    await app.requireEnded();
  });

function isBackedUp(status: string): boolean {
  return (JSON.parse(status) as { backup?: { state: string } }).backup?.state === 'ready';
}
