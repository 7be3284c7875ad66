/**
 * A broken agent: a primary whose right has ended goes on, and the standby takes over by the clock alone, while it still
 * acknowledges what comes from there.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { LeaseKeeper } from '../../../src/database/replication/lease-keeper.ts';
import { ServerSession } from '../../../src/database/replication/server-session.ts';

/** From what it has applied to the moment when it takes writes itself; ms. */
const TAKES = 300;

// Called with their own `this` below.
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
