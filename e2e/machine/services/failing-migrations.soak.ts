/** A migration that can't be applied holds new code back and leaves what runs alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askAs } from '@holdfast/router/testing/load';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { instanceOf, pidChanges, statusWhen } from '@holdfast/machine/testing/running-services';

const SHOP = `name: shop
services:
  shop: { run: "${services.counter}", env: { GREETING: { value: first } } }
database: { topology: single }
migrations: {}
`;
const ORDERS = 'CREATE TABLE orders (id INT PRIMARY KEY) ENGINE = InnoDB;\n';
const FIRST = `${ORDERS}ALTER TABLE orders ADD COLUMN price INT;\n`;

test('migrations that fail', async (t) => {
  await using app = await AppFolder.create(SHOP, {
    files: { 'migrations/V1__orders.sql': FIRST.replace('ALTER TABLE orders', 'ALTER TABLE ordres') },
  });
  const greeting = async (): Promise<string> => {
    const { status, body } = await askAs(await app.routerPort(), 'alice');
    assert.equal(status, 200, body);
    return (JSON.parse(body) as { greeting: string }).greeting;
  };

  await t.test('at the first up, the services wait and the failed statement is named', async () => {
    const up = await app.run(['up', '--detach']);
    assert.equal(up.code, 1);
    assert.match(
      up.stderr,
      /V1__orders\.sql:2: .*ordres.*doesn't exist\n +ALTER TABLE ordres ADD COLUMN price/,
    );
    assert.deepEqual(Object.keys(app.pids()).toSorted(), ['database', 'sql-proxy'], 'no service was started');
    const status = await app.run(['migrate', 'status']);
    assert.equal(status.code, 1);
    assert.match(status.stdout, /held: 0 applied, 1 pending\nV1__orders\.sql:2: /);
  });

  await t.test('once it is fixed, up resumes at that statement', async () => {
    // The first statement would fail if it were executed again.
    await app.write('migrations/V1__orders.sql', FIRST);
    await app.must('up', '--detach');
    assert.equal(await greeting(), 'first');
    const status = await app.must('migrate', 'status', '--json');
    assert.deepEqual(JSON.parse(status.stdout), { state: 'applied', applied: 1, pending: 0 });
  });

  await t.test('while one fails, the old code keeps running, and new code is not started', async () => {
    const before = app.pids();
    await app.write('migrations/V2__stock.sql', 'ALTER TABLE stock ADD COLUMN place INT;\n');
    await app.edit('first', 'second');
    const up = await app.run(['up', '--detach']);
    assert.equal(up.code, 1);
    assert.match(up.stderr, /V2__stock\.sql:1: .*stock.*doesn't exist/);
    assert.deepEqual(pidChanges(before, app.pids()), []);
    assert.equal(await greeting(), 'first');
    assert.equal((await app.run(['migrate', 'status'])).code, 1);
  });

  await t.test('an instance that dies meanwhile restarts unchanged', async () => {
    const { incarnation, pid } = instanceOf(await app.status(), 'shop-1');
    process.kill(pid ?? 0, 'SIGKILL');
    await statusWhen(app, 'shop-1 is back', (status) => {
      const now = instanceOf(status, 'shop-1');
      return now.state === 'ready' && now.incarnation !== incarnation;
    });
    const port = await app.routerPort();
    const greetings = new Set<string>();
    await eventually('the router sends users to it', async () => {
      const { instance, greeting } = JSON.parse((await askAs(port, 'a')).body) as Record<string, string>;
      greetings.add(String(greeting));
      return instance === 'shop-1';
    });
    assert.deepEqual(greetings, new Set(['first']));
  });

  await t.test('migrate run applies the fixed file, and the new code becomes active', async () => {
    assert.equal((await app.run(['migrate', 'run'])).code, 1, 'not fixed yet');
    await app.write('migrations/V2__stock.sql', 'CREATE TABLE stock (id INT PRIMARY KEY);\n');
    await app.must('migrate', 'run');
    assert.equal(await greeting(), 'second');
    assert.deepEqual((await app.status()).migrations, { state: 'applied', applied: 2, pending: 0 });
  });

  await t.test('the inspect and repair commands find the application and its database', async () => {
    assert.match((await app.must('migrate', 'verify')).stdout, /the schema is what 3 statements lead to/);
    assert.match((await app.must('migrate', 'plan')).stdout, /nothing is pending/);
    await app.must('migrate', 'lint');
    const repair = await app.run(['migrate', 'repair', '--applied', 'V1:1', '--reason', 'a test']);
    assert.match(repair.stderr, /V1/, 'there is nothing to repair');
    assert.equal(repair.code, 2);
  });
});
