/**
 * A simulated MariaDB with semi-synchronous replication. It models what members use, including the pitfalls that were
 * measured on real servers.
 */
import { SimulatedProcess, type VirtualTime } from '@holdfast/testing/virtual-time';
import { positionOf, type SimulatedData, type Transaction } from './simulated-data.ts';

export type Outcome = 'acknowledged' | 'refused' | 'unknown';

interface Waiting {
  readonly connection: number;
  readonly transaction: Transaction;
  readonly tell: (outcome: Outcome) => void;
}

interface Packet {
  readonly transactions: readonly Transaction[];
  /** The replica must acknowledge these transactions. */
  readonly isAcknowledged: boolean;
}

/** A replica that reads what a server writes. */
interface Reader {
  readonly connection: number;
  readonly user: string;
  readonly replica: SimulatedMariadb;
  sent: number;
  readonly onWay: Packet[];
  isOpen: boolean;
  readonly acknowledges: boolean;
}

export interface Surroundings {
  readonly time: VirtualTime;
  /** The one-way latency, in ms. */
  readonly latency: () => number;
  /** Returns the server at this address, or undefined if none is running or reachable. */
  readonly serverAt: (from: number, place: string) => SimulatedMariadb | undefined;
  readonly isReached: (from: number, to: number) => boolean;
  /** Called for each acknowledged write, with the server that acknowledged it. */
  readonly onAcknowledged: (server: SimulatedMariadb, transaction: Transaction) => void;
}

/** The interval between a replica's connection attempts, in ms. */
const CONNECT_AGAIN = 1_000;
/** The replication heartbeat period, in ms. */
const SILENCE = 200;
/** How long stopping the I/O thread takes when the upstream hangs, in ms. */
const STOP_FROZEN = 1_000;
const POLL = 5;
let connections = 0;

export class SimulatedMariadb {
  readonly process = new SimulatedProcess();
  readonly number: number;
  readonly runId: string;
  readonly data: SimulatedData;
  readonly #about: Surroundings;
  isReadOnly = true;
  /** It does not flush its commits. */
  isRelaxed = false;
  /** Counts the promotions of all servers. A server that was promoted later replaces the earlier ones. */
  opening = 0;
  waitsForReplica = false;
  given = 0;
  /** This server's upstream, if it is a replica. */
  upstream: { readonly place: string; readonly user: string } | undefined;
  receives: 'no' | 'connecting' | 'yes' = 'no';
  /** It acknowledges what it receives, from its next connection on. */
  acknowledges = true;
  /** How many replication heartbeats it has received. */
  silences = 0;
  receiveError = { code: 0, text: '' };
  applies = false;
  applyError = { code: 0, text: '' };
  /** It applies nothing, like a replica with a long backlog. */
  isBusy = false;
  readers: Reader[] = [];
  #reads: Reader | undefined;
  #waiting: Waiting[] = [];
  #connecting = 0;

  readonly onExit = new Set<() => void>();

  constructor(number: number, runId: string, data: SimulatedData, about: Surroundings) {
    this.number = number;
    this.runId = runId;
    this.data = data;
    this.#about = about;
  }

  get isAlive(): boolean {
    return this.process.isAlive;
  }

  get waits(): number {
    return this.#waiting.length;
  }

  /** The last transaction that it has received. */
  get received(): Transaction | undefined {
    return this.data.relay.at(-1) ?? this.data.log.at(-1);
  }

  kill(): void {
    if (!this.isAlive) return;
    this.process.isAlive = false;
    for (const listener of this.onExit) listener();
    for (const { tell } of this.#waiting.splice(0)) this.#about.time.after(0, () => tell('unknown'));
    for (const reader of this.readers.splice(0)) reader.replica.#lose(reader, 2013);
    this.#stopReading();
  }

  /** Runs `act` as soon as the server is not frozen. A server that has exited does nothing. */
  whenAwake(act: () => void): void {
    this.#about.time.after(0, act, this.process);
  }

  write(connection: number, tell: (outcome: Outcome) => void, make: (sequence: number) => Transaction): void {
    if (this.isReadOnly) return tell('refused');
    // The write waits until the disk has space.
    if (this.data.isFull) {
      this.#about.time.after(POLL, () => this.write(connection, tell, make), this.process);
      return;
    }
    const transaction = make(this.data.log.length + 1);
    this.data.willCommit(this.isRelaxed);
    this.data.log.push(transaction);
    if (this.waitsForReplica) this.#waiting.push({ connection, transaction, tell });
    else this.#commit(transaction, tell);
    for (const reader of this.readers) this.#send(reader);
  }

  #commit(transaction: Transaction, tell: (outcome: Outcome) => void): void {
    this.data.committed = Math.max(this.data.committed, transaction.sequence);
    this.#about.onAcknowledged(this, transaction);
    tell('acknowledged');
  }

  /** Turning this off tells all waiting clients that they committed, although no replica has their writes. */
  waitForReplica(isWanted: boolean): void {
    this.waitsForReplica = isWanted;
    if (!isWanted)
      for (const { transaction, tell } of this.#waiting.splice(0)) this.#commit(transaction, tell);
  }

  /** The connection's write still commits, but its client is not told. */
  endConnection(connection: number): void {
    const its = this.#waiting.filter((waiting) => waiting.connection === connection);
    this.#waiting = this.#waiting.filter((waiting) => waiting.connection !== connection);
    for (const { transaction, tell } of its) {
      this.data.committed = Math.max(this.data.committed, transaction.sequence);
      tell('unknown');
    }
    const reader = this.readers.find((one) => one.connection === connection);
    if (reader === undefined) return;
    this.readers = this.readers.filter((one) => one !== reader);
    reader.replica.#lose(reader, 2013);
  }

  /** Kills the connections of all waiting writes. */
  endWaiting(): void {
    const connections = this.#waiting.map(({ connection }) => connection);
    for (const connection of connections) this.endConnection(connection);
  }

  /** Waits for the writes in progress. */
  refuseWrites(then: () => void): void {
    if (this.#waiting.length > 0) {
      this.#about.time.after(POLL, () => this.refuseWrites(then), this.process);
      return;
    }
    this.isReadOnly = true;
    then();
  }

  /** Changes the upstream, which deletes the relay log. */
  follow(place: string, user: string): void {
    this.upstream = { place, user };
    this.data.relay = [];
  }

  /** If both threads are stopped, starting one deletes the relay log. */
  startReceiving(): void {
    if (this.receives !== 'no') return;
    if (!this.applies) this.data.relay = [];
    this.receives = 'connecting';
    this.receiveError = { code: 0, text: '' };
    this.#connect();
  }

  startApplying(): void {
    if (this.applies) return;
    if (this.receives === 'no') this.data.relay = [];
    this.applies = true;
    this.applyError = { code: 0, text: '' };
    this.#apply();
  }

  stopReceiving(then: () => void): void {
    const isSlow = this.#reads !== undefined && this.#serverRead?.process.isFrozen === true;
    this.#stopReading();
    this.#about.time.after(isSlow ? STOP_FROZEN : 0, then, this.process);
  }

  get #serverRead(): SimulatedMariadb | undefined {
    return this.upstream && this.#about.serverAt(this.number, this.upstream.place);
  }

  #stopReading(): void {
    this.#connecting += 1;
    this.receives = 'no';
    const reads = this.#reads;
    this.#reads = undefined;
    if (reads !== undefined) reads.isOpen = false;
    const server = this.#serverRead;
    if (server !== undefined) server.readers = server.readers.filter((one) => one !== reads);
  }

  #lose(reader: Reader, code: number): void {
    reader.isOpen = false;
    if (this.#reads !== reader) return;
    this.#reads = undefined;
    this.receives = 'connecting';
    this.receiveError = { code, text: 'the connection was lost' };
    this.#about.time.after(CONNECT_AGAIN, () => this.#connect(), this.process);
  }

  #connect(): void {
    const turn = (this.#connecting += 1);
    this.#about.time.after(
      this.#about.latency() * 2,
      () => {
        if (turn === this.#connecting && this.receives === 'connecting') this.#connected();
      },
      this.process,
    );
  }

  #connected(): void {
    const { upstream } = this;
    const server = this.#serverRead;
    if (upstream === undefined) return;
    if (server === undefined || server.process.isFrozen) return this.#refused(2003);
    if (server.data.locked.has(upstream.user)) return this.#refused(4151);
    if (server.data.hasAfter(this.received)) return this.#read(server, upstream.user);
    // The only semi-synchronous replica never gets the error, and waits forever.
    this.receives = this.acknowledges && server.waitsForReplica ? 'yes' : 'no';
    if (this.receives === 'no')
      this.receiveError = { code: 1236, text: `${positionOf(this.received)} is not in the master's binlog` };
  }

  #read(server: SimulatedMariadb, user: string): void {
    const reader: Reader = {
      connection: (connections += 1),
      user,
      replica: this,
      sent: this.received?.sequence ?? 0,
      onWay: [],
      isOpen: true,
      acknowledges: this.acknowledges,
    };
    this.#reads = reader;
    this.receives = 'yes';
    this.receiveError = { code: 0, text: '' };
    server.readers.push(reader);
    server.#send(reader);
    this.#hearSilence(server, reader);
  }

  #hearSilence(server: SimulatedMariadb, reader: Reader): void {
    const { sent } = reader;
    const look = (): void => {
      if (!reader.isOpen) return;
      if (reader.sent === sent && this.#about.isReached(server.number, this.number)) this.silences += 1;
      this.#hearSilence(server, reader);
    };
    this.#about.time.after(SILENCE, look, this.process);
  }

  #refused(code: number): void {
    this.receiveError = { code, text: 'there is no connection' };
    this.#about.time.after(CONNECT_AGAIN, () => this.#connect(), this.process);
  }

  /** Delivery is delayed for as long as the network is cut. */
  #send(reader: Reader): void {
    const { time, latency } = this.#about;
    const from = reader.sent;
    const to = this.data.log.length;
    if (from >= to || !reader.isOpen) return;
    reader.sent = to;
    const isAcknowledged = this.waitsForReplica && reader.acknowledges;
    reader.onWay.push({ transactions: this.data.log.slice(from, to), isAcknowledged });
    const arrive = (): void => {
      if (!reader.isOpen) return;
      if (!this.#about.isReached(this.number, reader.replica.number)) {
        time.after(50, arrive, time.world);
        return;
      }
      time.after(0, () => reader.replica.#receive(this, reader), reader.replica.process);
    };
    time.after(latency(), arrive, time.world);
  }

  /** Delivers the oldest message in flight. */
  #receive(from: SimulatedMariadb, reader: Reader): void {
    if (!reader.isOpen || this.#reads !== reader) return;
    // The replica waits until the disk has space, and acknowledges nothing until then.
    if (this.data.isFull) {
      this.#about.time.after(POLL, () => this.#receive(from, reader), this.process);
      return;
    }
    const { transactions = [], isAcknowledged = false } = reader.onWay.shift() ?? {};
    this.data.relay.push(...transactions);
    this.#apply();
    const last = transactions.at(-1)?.sequence ?? 0;
    if (!isAcknowledged) return;
    const { time, latency } = this.#about;
    const arrive = (): void => {
      if (!reader.isOpen) return;
      if (!this.#about.isReached(this.number, from.number)) {
        time.after(50, arrive, time.world);
        return;
      }
      time.after(0, () => from.#acknowledge(reader, last), from.process);
    };
    time.after(latency(), arrive, time.world);
  }

  #acknowledge(reader: Reader, last: number): void {
    if (!reader.isOpen || !this.readers.includes(reader)) return;
    const done = this.#waiting.filter(({ transaction }) => transaction.sequence <= last);
    this.#waiting = this.#waiting.filter(({ transaction }) => transaction.sequence > last);
    this.given += done.length;
    for (const { transaction, tell } of done) this.#commit(transaction, tell);
  }

  #apply(): void {
    if (!this.applies || this.data.relay.length === 0) return;
    this.#about.time.after(1, () => this.#applyNow(), this.process);
  }

  #applyNow(): void {
    if (!this.applies || this.data.relay.length === 0) return;
    if (this.isBusy || this.data.isFull) {
      this.#about.time.after(20, () => this.#applyNow(), this.process);
      return;
    }
    this.data.willCommit(this.isRelaxed);
    for (const transaction of this.data.relay) {
      if (transaction.sequence !== this.data.log.length + 1) {
        this.applies = false;
        this.applyError = { code: 1950, text: `${positionOf(transaction)} would be out of order` };
        return;
      }
      this.data.log.push(transaction);
    }
    this.data.relay = [];
    this.data.committed = this.data.log.length;
    for (const reader of this.readers) this.#send(reader);
  }
}
