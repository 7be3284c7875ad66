/**
 * A MariaDB with semi-synchronous replication, as far as members deal with it, and with its traps: what `failover` of the measured facts
 * says of each holds here.
 */
import { SimulatedProcess, type VirtualTime } from '../../simulation/virtual-time.ts';
import { positionOf, type SimulatedData, type Transaction } from './simulated-data.ts';

export type Outcome = 'acknowledged' | 'refused' | 'unknown';

interface Waiting {
  readonly connection: number;
  readonly transaction: Transaction;
  readonly tell: (outcome: Outcome) => void;
}

interface Packet {
  readonly transactions: readonly Transaction[];
  /** The replica is to say that it has them. */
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
  /** One way; ms. */
  readonly latency: () => number;
  /** Where a member's server listens just now; undefined where nobody does, or nobody can reach it. */
  readonly serverAt: (from: number, place: string) => SimulatedMariadb | undefined;
  readonly isReached: (from: number, to: number) => boolean;
  /** Told of each write that was acknowledged, by the server that did it. */
  readonly onAcknowledged: (server: SimulatedMariadb, transaction: Transaction) => void;
}

/** Between two tries of a replica to connect; ms. */
const CONNECT_AGAIN = 1_000;
/** Without writes a replica is told after so long that there are none; ms. */
const SILENCE = 200;
/** How long it takes to stop listening to a server that does not answer; ms. */
const STOP_FROZEN = 1_000;
const POLL = 5;
let connections = 0;

export class SimulatedMariadb {
  readonly process = new SimulatedProcess();
  readonly number: number;
  readonly life: string;
  readonly data: SimulatedData;
  readonly #about: Surroundings;
  isReadOnly = true;
  /** Which of all openings this is; whoever was opened later takes over from those before. */
  opening = 0;
  waitsForReplica = false;
  given = 0;
  /** Of this server as a replica. */
  upstream: { readonly place: string; readonly user: string } | undefined;
  receives: 'no' | 'connecting' | 'yes' = 'no';
  /** It acknowledges what it receives, from its next connection on. */
  acknowledges = true;
  /** How often it was told that there is nothing more. */
  silences = 0;
  receiveError = { code: 0, text: '' };
  applies = false;
  applyError = { code: 0, text: '' };
  /** It applies nothing, as one that has much to do. */
  isBusy = false;
  readers: Reader[] = [];
  #reads: Reader | undefined;
  #waiting: Waiting[] = [];
  #connecting = 0;

  constructor(number: number, life: string, data: SimulatedData, about: Surroundings) {
    this.number = number;
    this.life = life;
    this.data = data;
    this.#about = about;
  }

  get isAlive(): boolean {
    return this.process.isAlive;
  }

  get waits(): number {
    return this.#waiting.length;
  }

  /** What it has received. */
  get received(): Transaction | undefined {
    return this.data.relay.at(-1) ?? this.data.log.at(-1);
  }

  kill(): void {
    if (!this.isAlive) return;
    this.process.isAlive = false;
    for (const { tell } of this.#waiting.splice(0)) this.#about.time.after(0, () => tell('unknown'));
    for (const reader of this.readers.splice(0)) reader.replica.#lose(reader, 2013);
    this.#stopReading();
  }

  /** Does what somebody asks as soon as it can; one that has ended does nothing. */
  whenAwake(act: () => void): void {
    this.#about.time.after(0, act, this.process);
  }

  write(connection: number, tell: (outcome: Outcome) => void, make: (sequence: number) => Transaction): void {
    if (this.isReadOnly) return tell('refused');
    // It waits until there is room.
    if (this.data.isFull)
      return void this.#about.time.after(POLL, () => this.write(connection, tell, make), this.process);
    const transaction = make(this.data.log.length + 1);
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

  /** Whoever waits is told that all is well, though no replica has it. */
  waitForReplica(isWanted: boolean): void {
    this.waitsForReplica = isWanted;
    if (!isWanted)
      for (const { transaction, tell } of this.#waiting.splice(0)) this.#commit(transaction, tell);
  }

  /** It is made all the same, and nobody is told. */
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

  /** Ends the connections of all writes that wait. */
  endWaiting(): void {
    const connections = this.#waiting.map(({ connection }) => connection);
    for (const connection of connections) this.endConnection(connection);
  }

  /** Waits for the writes under way. */
  refuseWrites(then: () => void): void {
    if (this.#waiting.length > 0)
      return void this.#about.time.after(POLL, () => this.refuseWrites(then), this.process);
    this.isReadOnly = true;
    then();
  }

  /** What was received and not applied is gone. */
  follow(place: string, user: string): void {
    this.upstream = { place, user };
    this.data.relay = [];
  }

  /** With both threads at rest their start removes what was received. */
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
    // Its only acknowledging replica is never told, and waits in vain.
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

  /** On its way it is delayed as long as nobody gets through. */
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
      if (!this.#about.isReached(this.number, reader.replica.number))
        return void time.after(50, arrive, time.world);
      time.after(0, () => reader.replica.#receive(this, reader), reader.replica.process);
    };
    time.after(latency(), arrive, time.world);
  }

  /** Something has arrived: that which was sent first. */
  #receive(from: SimulatedMariadb, reader: Reader): void {
    if (!reader.isOpen || this.#reads !== reader) return;
    // It waits until there is room, and acknowledges nothing before.
    if (this.data.isFull)
      return void this.#about.time.after(POLL, () => this.#receive(from, reader), this.process);
    const { transactions = [], isAcknowledged = false } = reader.onWay.shift() ?? {};
    this.data.relay.push(...transactions);
    this.#apply();
    const last = transactions.at(-1)?.sequence ?? 0;
    if (!isAcknowledged) return;
    const { time, latency } = this.#about;
    const arrive = (): void => {
      if (!reader.isOpen) return;
      if (!this.#about.isReached(this.number, from.number)) return void time.after(50, arrive, time.world);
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
    if (this.isBusy || this.data.isFull)
      return void this.#about.time.after(20, () => this.#applyNow(), this.process);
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
