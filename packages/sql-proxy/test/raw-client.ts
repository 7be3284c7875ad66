/** A client that sends any command and returns the response's packets. It shares no code with the proxy, whose reading it checks. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Account } from '@holdfast/mariadb/accounts';

const MAX = 0xff_ff_ff;
const sha1 = (...parts: Buffer[]): Buffer => createHash('sha1').update(Buffer.concat(parts)).digest();
export const bytes = (...parts: (string | number[] | Buffer)[]): Buffer =>
  Buffer.concat(
    parts.map((part) => (typeof part === 'string' ? Buffer.from(part, 'latin1') : Buffer.from(part))),
  );
export const int32 = (value: number): Buffer => Buffer.from(new Uint32Array([value]).buffer);

export class Closed extends Error {}

export interface ClientOptions {
  readonly deprecatesEof?: boolean;
  readonly tracksSession?: boolean;
  /** Further ones that it names in its login. */
  readonly capabilities?: number;
  /** The server sends some of its trackers' entries with whichever later packet has a report, so this removes them all. */
  readonly hidesTracking?: boolean;
}

export class RawClient {
  readonly socket: Socket;
  readonly #options: ClientOptions;
  readonly #account: Account;
  #received: Buffer[] = [];
  #size = 0;
  #wake = (): void => undefined;
  #sequence = 0;
  #scramble: Buffer = Buffer.alloc(0);
  /** The OK packets, with the position of their status. */
  readonly #ends = new WeakMap<Buffer, number>();
  id = 0;

  private constructor(socket: Socket, account: Account, options: ClientOptions) {
    this.socket = socket;
    this.#account = account;
    this.#options = options;
    socket.on('data', (chunk: Buffer) => {
      this.#received.push(chunk);
      this.#size += chunk.length;
      this.#wake();
    });
    socket.on('error', () => undefined).on('close', () => this.#wake());
  }

  static async open(port: number, account: Account, options: ClientOptions = {}): Promise<RawClient> {
    const client = new RawClient(connect({ port, host: '127.0.0.1', noDelay: true }), account, options);
    const greeting = await client.#read();
    if (greeting[0] === 0xff) throw new Error(describe([greeting]));
    const at = greeting.indexOf(0) + 1;
    client.id = greeting.readUInt32LE(at);
    client.#scramble = bytes(greeting.subarray(at + 4, at + 12), greeting.subarray(at + 31, at + 43));
    // Database, local files, protocol 4.1, transactions, secure connection, several statements and results, and plugins.
    const capabilities =
      0x0f_a2_88 | (options.tracksSession ? 1 << 23 : 0) | (options.deprecatesEof ? 1 << 24 : 0);
    const head = bytes(
      int32(capabilities | (options.capabilities ?? 0)),
      int32(1 << 30),
      [45],
      Buffer.alloc(19),
      int32(4),
    );
    client.#write(
      bytes(head, `${account.user}\0`, [20], client.#token(client.#scramble), 'app\0mysql_native_password\0'),
    );
    const response = await client.#finishLogin();
    if (response[0] !== 0) throw new Error(describe([response]));
    return client;
  }

  #token(scramble: Buffer): Buffer {
    const once = sha1(Buffer.from(this.#account.password));
    const mask = sha1(scramble, sha1(once));
    return Buffer.from(once.map((byte, index) => byte ^ (mask[index] ?? 0)));
  }

  async #finishLogin(): Promise<Buffer> {
    const response = await this.#read();
    if (response[0] !== 0xfe) return response;
    this.#scramble = response.subarray(response.indexOf(0) + 1, -1);
    this.#write(this.#token(this.#scramble));
    return this.#read();
  }

  async changeUser(): Promise<Buffer[]> {
    this.send(
      bytes(
        [0x11],
        `${this.#account.user}\0`,
        [20],
        this.#token(this.#scramble),
        'app\0',
        [8, 0],
        'mysql_native_password\0',
      ),
    );
    return [await this.#finishLogin()];
  }

  send(payload: Buffer): void {
    this.#sequence = 0;
    this.#write(payload);
  }

  query(sql: string, file?: Buffer): Promise<Buffer[]> {
    return this.run(bytes([3], sql), file);
  }

  /** Returns the first value of the first row, or the error's code and text. */
  async value(sql: string): Promise<string> {
    const packets = await this.query(sql);
    const row = packets[(packets[0]?.[0] ?? 0) + (this.#options.deprecatesEof ? 1 : 2)];
    if (packets.at(-1)?.[0] === 0xff || row === undefined) return describe(packets.slice(-1));
    return row[0] === 0xfb ? 'NULL' : row.toString('latin1', 1, 1 + (row[0] ?? 0));
  }

  run(payload: Buffer, file?: Buffer): Promise<Buffer[]> {
    this.send(payload);
    return this.response(payload[0] ?? 0, file);
  }

  async response(code: number, file?: Buffer): Promise<Buffer[]> {
    this.#sequence = this.#sequence === 0 ? 1 : this.#sequence;
    const packets: Buffer[] = [];
    const next = async (): Promise<Buffer> => packets[packets.push(await this.#read()) - 1] as Buffer;
    if (code === 0x16) await this.#prepared(next);
    else if (code === 0x1c || code === 0x04) await this.#rows(next);
    else while (((await this.#result(next, file)) & 8) !== 0);
    this.#sequence = 0;
    return packets.map((packet) => withoutTracking(packet, this.#ends.get(packet)));
  }

  async #prepared(next: () => Promise<Buffer>): Promise<void> {
    const first = await next();
    const counts = first[0] === 0xff ? [] : [first.readUInt16LE(7), first.readUInt16LE(5)];
    for (const count of counts.filter((one) => one > 0))
      for (let left = count + (this.#options.deprecatesEof ? 0 : 1); left > 0; left -= 1) await next();
  }

  /** @returns the status */
  async #result(next: () => Promise<Buffer>, file: Buffer = Buffer.alloc(0)): Promise<number> {
    const first = await next();
    if (first[0] === 0xfb) {
      for (let at = 0; at < file.length; at += 100_000) this.#write(file.subarray(at, at + 100_000));
      this.#write(Buffer.alloc(0));
      return this.#result(next);
    }
    if ([0, 0xfe, 0xff].includes(first[0] ?? 0)) return this.#status(first);
    for (let left = first[0] ?? 0; left > 0; left -= 1) await next();
    const status = this.#options.deprecatesEof ? 0 : this.#status(await next());
    return (status & 0x48) === 0x40 ? 0 : this.#rows(next);
  }

  async #rows(next: () => Promise<Buffer>): Promise<number> {
    for (;;) {
      const packet = await next();
      if (packet[0] === 0xff || (packet[0] === 0xfe && packet.length < MAX)) return this.#status(packet);
    }
  }

  #status(packet: Buffer): number {
    if (packet[0] === 0xff) return 0;
    if (packet[0] === 0xfe && !this.#options.deprecatesEof) {
      // An EOF packet cannot say which tracker has set this flag, the client's or the proxy's.
      packet[4] = packet.readUInt8(4) & ~0x40;
      return packet.readUInt16LE(3);
    }
    const after = (at: number): number => at + ({ 0xfc: 3, 0xfd: 4, 0xfe: 9 }[packet[at] ?? 0] ?? 1);
    const status = packet.readUInt16LE(after(after(1)));
    if (this.#options.hidesTracking === true) this.#ends.set(packet, after(after(1)));
    return status;
  }

  #write(payload: Buffer): void {
    for (let at = 0; at <= payload.length; at += MAX) {
      const part = payload.subarray(at, at + MAX);
      this.socket.write(bytes(int32(part.length).subarray(0, 3), [this.#sequence++ & 0xff], part));
    }
  }

  async #read(): Promise<Buffer> {
    const header = await this.#take(4);
    if (header[3] !== (this.#sequence++ & 0xff))
      throw new Error(`a packet has the sequence number ${header[3]}`);
    const payload = await this.#take(header.readUIntLE(0, 3));
    return payload.length === MAX ? bytes(payload, await this.#read()) : payload;
  }

  async #take(length: number): Promise<Buffer> {
    while (this.#size < length) {
      if (this.socket.destroyed) throw new Closed('the connection was closed');
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    const all = this.#received.length === 1 ? (this.#received[0] as Buffer) : Buffer.concat(this.#received);
    this.#received = all.length > length ? [all.subarray(length)] : [];
    this.#size -= length;
    return all.subarray(0, length);
  }

  async closed(): Promise<void> {
    if (!this.socket.destroyed) await once(this.socket, 'close');
  }

  async quit(): Promise<void> {
    this.send(bytes([1]));
    await this.closed();
  }

  close(): void {
    this.socket.destroy();
  }
}

function withoutTracking(packet: Buffer, statusAt: number | undefined): Buffer {
  if (statusAt === undefined) return packet;
  packet.writeUInt16LE(packet.readUInt16LE(statusAt) & ~0x40_00, statusAt);
  const infoLength = packet[statusAt + 4] ?? 0;
  return packet.subarray(0, statusAt + 4 + (infoLength === 0 ? 0 : 1 + infoLength));
}

/** Returns text that differs whenever the packets do. */
export function describe(packets: readonly Buffer[]): string {
  const one = (packet: Buffer): string => {
    if (packet[0] === 0xff && [1243, 1421].includes(packet.readUInt16LE(1)))
      return `error ${packet.readUInt16LE(1)}`;
    if (packet[0] === 0xff) return `error ${packet.readUInt16LE(1)} ${packet.toString('latin1', 3)}`;
    if (packet.length > 300) return `${packet.length} bytes ${sha1(packet).toString('hex')}`;
    return packet.toString('latin1').replaceAll(/[^ -~]/g, (byte) => `<${byte.codePointAt(0)}>`);
  };
  // The ids of prepared statements are the proxy's own.
  return packets
    .map(one)
    .join(' | ')
    .replaceAll(/(?:<\d+>|.)(Unknown prepared statement handler|The statement) \(\d+\)/g, '$1');
}
