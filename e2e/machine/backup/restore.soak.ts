/** One application's story, with a real S3 server and encryption: mistakes, restores, and in the soak the loss of its machine. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { PLATFORMS } from '@holdfast/cli/testing';
import { connect } from '@holdfast/client';
import { isCommandRunning } from '@holdfast/machine/testing';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { eventually } from '@holdfast/router/testing/haproxy';
import { soak } from '@holdfast/testing/soak';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import {
  ageKey,
  assertRefused,
  createShop,
  filesBelow,
  greetingOf,
  idsIn,
  inBucket,
  json,
  ledgerOf,
  loseMachine,
  must,
  order,
  restoreByHand,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const DROP = 'migrations/V2__drop.sql';

describe('an application with backups in S3', () => {
  const { identity, recipient } = ageKey();
  let s3: S3Server;
  let app: AppFolder;
  let undo: string[];
  const payloads = async (): Promise<string> =>
    write(
      app,
      "SELECT GROUP_CONCAT(IFNULL(i.payload, 'erased') ORDER BY seq) FROM holdfast_ledger_entry e JOIN holdfast_ledger_item i ON i.id = e.item",
    );

  before(async () => {
    s3 = await S3Server.start();
    const backup = `${inBucket(s3)}, encrypt: [${recipient}]`;
    app = await createShop({
      backup,
      more: 'ledger: { store: database }',
      env: s3.env,
      files: { 'key.txt': identity },
    });
    await app.pipe('5eCret', ['secret', 'set', 'mail', 'password']);
    await start(app);
  });
  after(async () => {
    await app?.dispose();
    await s3?.[Symbol.asyncDispose]();
  });

  it('says from when to when it can be restored', async () => {
    assert.match(
      await must(app, 'backup', 'status'),
      /^You can restore to any time from \d{4}-\S+Z to \d{4}-\S+Z/,
    );
  });

  it('knows of a running one-off command, for which a promotion must wait', async () => {
    const command = app.start(['run', 'web', '--', 'sh', '-c', 'until [ -e done ]; do sleep 0.1; done']);
    await eventually('the command is recorded', () => isCommandRunning(app.state));
    await app.write('done', '');
    assert.deepEqual([(await command.result).code, await isCommandRunning(app.state)], [0, false]);
  });

  it('shows what a restore to before a migration loses, and asks', async () => {
    const ledger = await ledgerOf(app);
    await order(app, 1);
    await order(app, 2);
    await ledger.append('payments', { key: 'a', payload: 'kept' });
    await ledger.append('payments', { key: 'b', payload: 'private' });
    await app.write(DROP, 'DROP TABLE orders;\n');
    await must(app, 'up', '--detach');
    await ledger.append('payments', { key: 'c', payload: 'later' });
    await must(app, 'ledger', 'erase', 'payments', '2');
    await must(app, 'ledger', 'checkpoint', 'payments');
    const asked = await app.run(['restore', '--before', 'V2']);
    assertRefused(
      asked,
      2,
      /just before the migration V2[^]*undoes \d+ transactions[^]*DROP TABLE `orders`[^]*add --yes/,
    );
    assert.equal(await write(app, "SHOW TABLES LIKE 'orders'"), '');
  });

  soak('recovers one table under another name', async () => {
    const said = await must(
      app,
      'restore',
      '--before',
      'drop table orders',
      '--table',
      'orders',
      '--as',
      'saved',
    );
    assert.match(said, /^saved has the 2 rows that orders had just before DROP TABLE/);
    assert.equal(await idsIn(app, 'saved'), '1,2');
  });

  it('restores in place, names the lost receipts, and keeps erased payloads erased', async () => {
    const pid = app.pids()['web-1'];
    const origin = await originOf(app);
    const said = await must(app, 'restore', '--before', 'V2', '--yes');
    undo = /To undo this: holdfast (.*)/.exec(said)?.[1]?.split(' ') ?? [];
    assert.equal(await idsIn(app), '1,2');
    assert.equal(app.pids()['web-1'], pid);
    const { signal } = new AbortController();
    const client = await connect({
      cwd: app.path,
      env: {},
      interrupted: signal,
      hurried: signal,
      platforms: PLATFORMS,
      notify: () => undefined,
    });
    assert.equal((await client.history()).events.filter(({ kind }) => kind === 'restore').length, 1);
    assert.match(said, /payments continues under a new origin, and .*\b3\b/);
    assert.equal(await payloads(), 'kept,erased');
    assert.equal((await (await ledgerOf(app)).append('payments', { key: 'd', payload: 'new' })).seq, 3);
    assert.notEqual(await originOf(app), origin);
    await must(app, 'ledger', 'verify', 'payments');
  });

  it('holds the migration that it has undone, until the user decides', async () => {
    assertRefused(await app.run(['up', '--detach']), 1, /V2__drop.sql is held.*holdfast migrate resume/);
    assert.equal(await idsIn(app), '1,2');
    await rm(join(app.path, DROP));
    await must(app, 'up', '--detach');
  });

  soak('undoes a restore, and undoes that too', async () => {
    await app.write(DROP, 'DROP TABLE orders;\n');
    const said = await must(app, ...undo, '--yes');
    assert.equal(await idsIn(app, 'saved'), '1,2');
    assert.equal(await payloads(), 'kept,erased,later');
    await rm(join(app.path, DROP));
    await must(app, ...(/To undo this: holdfast (.*)/.exec(said)?.[1]?.split(' ') ?? []), '--yes');
    assert.equal(await payloads(), 'kept,erased,new');
    await must(app, 'up', '--detach');
  });

  soak('can be restored with the commands in the manual, without Holdfast', async () => {
    await must(app, 'backup', 'now');
    await order(app, 3);
    const stop = await write(app, "INSERT INTO orders VALUES (4, '')", 'SELECT @@last_gtid');
    await order(app, 5);
    await must(app, 'backup', 'list');
    const check =
      "mariadb --no-defaults --socket=socket -Ne 'SELECT GROUP_CONCAT(id) FROM shop.orders; SHUTDOWN'";
    const variables = { ARCHIVE: join(s3.folder, 'shop'), KEY: '../key.txt', STOP: stop };
    assert.equal(await restoreByHand(app, variables, check), '1,2,3,4');
  });

  it('stores nothing but its notes unencrypted', () => {
    const objects = filesBelow(join(s3.folder, 'shop')).filter((path) => !/\.json$|\/hold\//.test(path));
    assert.ok(objects.length > 5);
    assert.deepEqual(
      objects.filter((path) => !readFileSync(path, 'latin1').startsWith('age-encryption.org/')),
      [],
    );
  });

  soak(
    "gives a staging copy keys of its own, unless one is kept, also where the copy had the original's",
    async () => {
      await using copy = await createShop({ backup: false, more: 'ledger: { store: database }' });
      const keyOf = ({ state }: AppFolder): string => join(state.generated, 'web/GREETING');
      await must(app, 'restore', '--into', copy.path, '--keep', 'GREETING', '--yes');
      assert.equal(readFileSync(keyOf(copy), 'utf8'), readFileSync(keyOf(app), 'utf8'));
      await cp(app.state.generated, copy.state.generated, { recursive: true });
      await must(app, 'restore', '--into', copy.path, '--yes');
      const inherited = filesBelow(copy.state.generated).filter((path) =>
        /web\/|ledger\/|backup\/key$/.test(path),
      );
      assert.deepEqual(inherited, []);
    },
  );

  soak('is restored with one command after its machine is lost', async () => {
    const greeting = await greetingOf(app);
    const key = await signingKeyOf(app);
    await loseMachine(app);
    const from = ['restore', '--from', `s3://${BUCKET}/shop`];
    assertRefused(
      await app.run(['up', '--detach']),
      2,
      /an empty database is not started[^]*restore --from s3:/,
    );
    await app.write('other.txt', ageKey().identity);
    assertRefused(
      await app.run([...from, '--key', 'other.txt']),
      2,
      /is encrypted with another key.*--key FILE/,
    );
    assertRefused(
      await app.run(['restore', '--to', 'latest', '--key', 'key.txt', '--yes']),
      2,
      /belongs to another installation/,
    );
    await must(app, ...from, '--key', 'key.txt', '--yes');
    assert.equal(await idsIn(app), '1,2,3,4,5');
    assert.deepEqual([await greetingOf(app), await signingKeyOf(app)], [greeting, key]);
    assert.equal(await payloads(), 'kept,erased,new');
    assert.equal(readFileSync(join(app.state.secrets, 'mail/password'), 'utf8'), '5eCret');
  });

  soak('is backed up again afterwards, which the drill proves', async () => {
    await untilBackup(app);
    const { passed } = await json<{ passed: boolean }>(app, 'drill', 'restore');
    assert.equal(passed, true);
    assert.equal(await idsIn(app), '1,2,3,4,5');
  });
});

async function originOf(app: AppFolder): Promise<string | undefined> {
  return (await must(app, 'ledger', 'checkpoint', 'payments')).split('\n')[0];
}

/** A verifier key is `ORIGIN+HASH+KEY`. */
async function signingKeyOf(app: AppFolder): Promise<string> {
  return (await must(app, 'ledger', 'key', 'payments')).split('+').slice(2).join('+');
}
