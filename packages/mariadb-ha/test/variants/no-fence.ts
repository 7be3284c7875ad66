/**
 * A broken agent: a primary keeps serving after its lease has expired, and the standby takes over on the timeout alone,
 * while it still acknowledges that primary's writes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ServerSession } from '@holdfast/mariadb';
import { LeaseKeeper } from '../../src/cluster/lease-keeper.ts';

/** The time from applying the relay log to accepting writes, in ms. */
const TAKES = 300;

// The originals are called with their own `this` below.
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { rows, text } = ServerSession.prototype;

Object.defineProperty(LeaseKeeper.prototype, 'validFor', { get: () => Infinity });
LeaseKeeper.prototype.sawPrimaryAlive = () => undefined;

ServerSession.prototype.rows = function (sql, values) {
  return sql === 'STOP SLAVE IO_THREAD' ? Promise.resolve([]) : rows.call(this, sql, values);
};

ServerSession.prototype.text = async function (expression) {
  const answer = await text.call(this, expression);
  if (expression.startsWith('MASTER_GTID_WAIT')) {
    await rows.call(this, 'STOP SLAVE SQL_THREAD');
    await delay(TAKES);
  }
  return answer;
};
