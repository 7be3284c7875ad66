/** Two sites on this machine, which share only a real S3 server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { assertRefused, must, ORDERS } from '@holdfast/backup/testing/shop';
import { createSite, FOLLOW, Orders, startPrimary, untilSite } from './sites.ts';
import { write } from '@holdfast/machine/testing/database-sql';

test('a planned move keeps every row, file, secret and ledger entry, and the old site forwards requests', async (t) => {
  await using s3 = await S3Server.start();
  const options = { backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint }, env: s3.env };
  await using east = await createSite(options);
  await using west = await createSite(options);
  await using orders = new Orders(await startPrimary(east, west));
  assert.match(await must(west, ...FOLLOW, '--from', options.backup.to), /replica, following/);
  await assert.rejects(write(west, "INSERT INTO orders VALUES (-1, '')"), /READ ONLY/);
  await west.write('migrations/V1__orders.sql', 'CREATE TABLE orders (id INT);');
  assertRefused(
    await west.run(['site', 'status']),
    1,
    /could not serve[^]*differs from what has been applied/,
  );
  assertRefused(await west.run(['site', 'promote']), 2, /Release the primary site's version here/);
  await west.write('migrations/V1__orders.sql', ORDERS['migrations/V1__orders.sql']);
  await write(east, 'ALTER TABLE orders ADD price INT DEFAULT 7');
  await east.write('.holdfast/secrets/mail/password', 'second');
  const before = await orders.check();

  assert.match(await must(west, 'site', 'promote'), /with every write[^]*Point your DNS here/);
  const { origin, secrets, pause } = await orders.check();
  t.diagnostic(`writes paused for ${pause} ms`);
  assert.deepEqual([origin, secrets], [before.origin, [before.secrets[0], 'second']]);
  assert.equal(await write(west, 'SELECT MAX(price) FROM orders'), '7');
  await untilSite(east, 'following');
  assert.deepEqual((await east.status()).services[0]?.instances, []);
  assert.match(
    await must(east, 'metrics'),
    /^holdfast_site_rows_timestamp_seconds\S* [1-9][^]*^holdfast_site_delay_seconds/m,
  );
});
