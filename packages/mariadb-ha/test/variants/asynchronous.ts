/** A broken agent: writes are acknowledged before any other server has them. */
import { ServerSession } from '@holdfast/mariadb';

// The original is called with its own `this` below.
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { rows } = ServerSession.prototype;

ServerSession.prototype.rows = function (sql, values) {
  if (sql === 'SET GLOBAL rpl_semi_sync_master_enabled = 1') return Promise.resolve([]);
  return rows.call(this, sql, values);
};
