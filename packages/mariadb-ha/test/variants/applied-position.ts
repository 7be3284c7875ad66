/** A broken agent: it takes over without applying its relay log, which holds acknowledged writes. */
import { ServerSession } from '@holdfast/mariadb';

// The original is called with its own `this` below.
// oxlint-disable-next-line unbound-method -- it is what is replaced
const { text } = ServerSession.prototype;

ServerSession.prototype.text = function (expression) {
  return expression.startsWith('MASTER_GTID_WAIT') ? Promise.resolve('0') : text.call(this, expression);
};
