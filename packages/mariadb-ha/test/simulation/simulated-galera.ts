/**
 * A simulated Galera cluster, in which data is just a sequence number. A write is acknowledged once the writer has it on its disk and
 * the others have received it. They apply it later, and flush it later still.
 */
import type { ServerRow } from '@holdfast/mariadb';
import type { VirtualTime } from '@holdfast/testing/virtual-time';
import type { Random } from '@holdfast/testing/random';

export const UUID = '5f495ae7-fdd8-11f1-a93f-2602c6204174';
/** The interval between writes, and how long the cluster stalls until it has evicted a dead server, in ms. */
const WRITE = 40;
const EVICTION = 400;
/** The probability that a server flushes by itself between two writes. */
const FLUSHES = 0.04;
/** How many writes a server may be behind in applying them. */
const LAGS = [0, 3, 40];
let runs = 0;

/** What survives a crash. The sequence number is undefined on an empty volume. */
export interface GaleraVolume {
  seqno: number | undefined;
}

export class GaleraNode {
  readonly #cluster: SimulatedGalera;
  readonly #volume: GaleraVolume;
  readonly #exit = Promise.withResolvers<void>();
  readonly ended = this.#exit.promise;
  readonly runId = String((runs += 1));
  isAlive = true;
  isReadOnly = true;
  /** It does not flush even its own commits. */
  isRelaxed = false;
  applied: number;
  lag = 0;
  /** The oldest write that it can serve by IST. */
  keptFrom = 0;

  constructor(cluster: SimulatedGalera, volume: GaleraVolume) {
    this.#cluster = cluster;
    this.#volume = volume;
    this.applied = volume.seqno ?? 0;
  }

  get isPart(): boolean {
    return this.#cluster.component.has(this);
  }

  kill(): void {
    if (!this.isAlive) return;
    this.isAlive = false;
    this.#exit.resolve();
    this.#cluster.evictLater();
  }

  /** A server that shuts down cleanly applies what it has received, and costs the others no quorum. */
  shutDown(): void {
    if (this.isAlive && this.#cluster.component.delete(this)) {
      this.applied = this.#cluster.seqno;
      this.flush();
    }
    this.kill();
  }

  flush(): void {
    this.#volume.seqno = this.applied;
  }

  /** @returns the rows of the result, or undefined while the statement has to wait */
  execute(sql: string): ServerRow[] | undefined {
    if (!this.isAlive) throw Object.assign(new Error('the connection is lost'), { fatal: true });
    if (sql.includes('wsrep_sync_wait')) {
      if (!this.isPart) throw new Error('WSREP has not yet prepared node for application use');
      if (this.#cluster.isStalled) return undefined;
      this.applied = this.#cluster.seqno;
    }
    if (sql.startsWith('FLUSH')) this.flush();
    if (sql.includes('flush_log_at_trx_commit')) this.isRelaxed = !sql.includes('commit = 1');
    if (sql.includes('pc.bootstrap')) this.#cluster.bootstrap(this);
    if (sql.includes('GLOBAL read_only')) this.isReadOnly = sql.endsWith('1');
    return sql.startsWith('SHOW GLOBAL STATUS') ? this.#status() : [];
  }

  #status(): ServerRow[] {
    const { isPart, applied, keptFrom } = this;
    const status = {
      cluster_status: isPart ? 'Primary' : 'non-Primary',
      ready: isPart ? 'ON' : 'OFF',
      local_state_comment: isPart ? 'Synced' : 'Initialized',
      cluster_size: this.#cluster.component.size,
      cluster_state_uuid: this.#cluster.uuid,
      last_committed: applied,
      se_checkpoint: `${this.#cluster.uuid}:${applied}`,
      replicated: this.#cluster.seqno,
      received: this.#cluster.seqno,
      local_cached_downto: keptFrom,
    };
    return Object.entries(status).map(([name, value]) => ({
      Variable_name: `wsrep_${name}`,
      Value: String(value),
    }));
  }
}

export class SimulatedGalera {
  /** The primary component, including dead servers that are not evicted yet. */
  readonly component = new Set<GaleraNode>();
  readonly wrong: string[] = [];
  /** The last write or change of membership that the primary component has received. */
  seqno = 0;
  acknowledged = 0;
  uuid = UUID;
  /** Called for each write, before the writer flushes it. */
  onWrite: (() => void) | undefined;
  #lastAcknowledged = 0;
  readonly #time: VirtualTime;
  readonly #random: Random;

  constructor(time: VirtualTime, random: Random) {
    this.#time = time;
    this.#random = random;
    this.#keepWriting();
  }

  get isStalled(): boolean {
    return [...this.component].some(({ isAlive }) => !isAlive);
  }

  get #living(): GaleraNode[] {
    return [...this.component].filter(({ isAlive }) => isAlive);
  }

  bootstrap(node: GaleraNode): void {
    if (this.#living.length > 0) this.wrong.push('a second cluster was bootstrapped');
    if (node.applied < this.#lastAcknowledged)
      this.wrong.push(
        `write ${this.#lastAcknowledged} was acknowledged, and the cluster continues at ${node.applied}`,
      );
    this.component.clear();
    this.seqno = node.applied;
    this.#admit(node);
  }

  /** @returns whether there is a primary component that can take the server in */
  join(node: GaleraNode): boolean {
    const isOpen = this.component.size > 0 && !this.isStalled;
    if (isOpen) this.#admit(node);
    return isOpen;
  }

  evictLater(): void {
    const evict = (): void => {
      if (!this.isStalled) return;
      const living = this.#living;
      const hasQuorum = living.length > this.component.size / 2;
      this.component.clear();
      for (const node of living) node.applied = this.seqno;
      if (hasQuorum) this.#admit(...living);
    };
    this.#time.after(EVICTION, evict, this.#time.world);
  }

  /** A change of membership has a sequence number of its own. */
  #admit(...nodes: readonly GaleraNode[]): void {
    this.seqno += 1;
    for (const node of nodes) {
      // A crash may have cost it its gcache, and then those that lag need a clone.
      node.keptFrom ||= this.#random.pick([1, 1, this.seqno]);
      node.lag = this.#random.pick(LAGS);
      node.applied = this.seqno;
      node.flush();
      this.component.add(node);
    }
  }

  #keepWriting(): void {
    const writable = this.#living.filter(({ isReadOnly }) => !isReadOnly);
    if (writable.length > 0 && !this.isStalled) {
      const writer = this.#random.pick(writable);
      this.#lastAcknowledged = writer.applied = this.seqno += 1;
      this.acknowledged += 1;
      this.onWrite?.();
      if (!writer.isRelaxed) writer.flush();
    }
    for (const node of this.#living) {
      node.applied = Math.max(node.applied, this.seqno - node.lag);
      if (this.#random.next() < FLUSHES) node.flush();
    }
    this.#time.after(WRITE, () => this.#keepWriting(), this.#time.world);
  }
}
