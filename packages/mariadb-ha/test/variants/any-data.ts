/** A broken agent: after all servers were killed, the one with the fewest writes bootstraps. */
import { GaleraServer } from '../../src/galera/galera-server.ts';
import type { GaleraPosition } from '../../src/galera/position.ts';

const MOST = 1_000_000_000;

// The originals are called with their own `this` below.
// oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
const { position, run } = GaleraServer.prototype;

const turned = ({ uuid, seqno }: GaleraPosition): GaleraPosition => ({ uuid, seqno: MOST - seqno });

GaleraServer.prototype.position = async function () {
  const found = await position.call(this);
  const hasRun = this.start.begins || this.start.position !== undefined;
  return found !== undefined && hasRun ? turned(found) : found;
};

GaleraServer.prototype.run = function (start, runId) {
  const { position } = start;
  const isTurned = position !== undefined && position.seqno > MOST / 2;
  return run.call(this, isTurned ? { ...start, position: turned(position) } : start, runId);
};
