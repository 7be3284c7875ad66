/** The transactions of a node that is switched off. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import type { NodeLoss } from '../../support/node-loss.ts';
import { READY_WITHIN } from '../../support/test-app.ts';
import { healthyExample } from './installations.ts';

/**
 * Locks a row in each of four transactions: through the SQL proxy and through the Service, of which one is idle and one keeps getting
 * responses.
 */
const HOLD_LOCKS = `
const proxy = new URL(process.env.DATABASE_URL);
const service = Object.assign(new URL(proxy), { host: 'community-database:3306' });
[proxy, proxy, service, service].forEach(async (url, at) => {
  const connection = await require('mysql2/promise').createConnection(url.href);
  await connection.query('BEGIN');
  await connection.query('SELECT id FROM members WHERE id = ? FOR UPDATE', [at + 1]);
  while (at % 2 === 1) await connection.query('DO SLEEP(1)');
});`;

export function locks(): void {
  let loss: NodeLoss;
  beforeEach(async () => {
    loss = await healthyExample();
  });

  it('releases the locks of the transactions that were open on it', async () => {
    const { app, cli } = loss;
    const primary = await loss.nodeOf('primary');
    const pod = (await app.pods('community')).find(({ spec }) => spec.nodeName !== primary) ?? assert.fail();
    const untilFree = (rows: number): Promise<void> =>
      app.until(`${rows} rows are not locked`, READY_WITHIN, async () => {
        const sql = 'SELECT id FROM members WHERE id IN (1, 2, 3, 4) FOR UPDATE SKIP LOCKED';
        const { code, stdout } = await cli.run('database', 'shell', '--json', '-e', sql);
        return code === 0 && (stdout.match(/"id"/g)?.length ?? 0) === rows;
      });
    const detached = ['sh', '-c', 'node --input-type=commonjs -e "$0" >/dev/null 2>&1 &', HOLD_LOCKS];
    await app.kubectl('exec', pod.metadata.name, '-c', 'community', '--', ...detached);
    await untilFree(0);
    await using outage = new AsyncDisposableStack();
    outage.use(await loss.lose(pod.spec.nodeName ?? '', 'off'));
    await untilFree(4);
  });
}
