/** One connection from the proxy to a server. */
import { connect, type Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { messageOf } from '../../base/errors.ts';
import {
  changeUserPayload,
  loginHead,
  loginPayload,
  parseGreeting,
  scrambleOfAuthSwitch,
  tokenFor,
  type Greeting,
  type Login,
  type PasswordHashes,
} from './protocol/handshake.ts';
import {
  CAPABILITY,
  command,
  COMMAND,
  HEADER,
  MARKER,
  packet,
  type ServerError,
} from './protocol/packets.ts';
import { ResponseReader, type Receiver, type Shape } from './protocol/response-reader.ts';
import { ReadBuffers } from './read-buffers.ts';
import type { Route } from './routing/route-table.ts';

/** The connection has ended. */
export class ServerLost extends Error {}

/** A server sends these just before it closes a connection: it shuts down, or somebody has killed the connection. */
const FAREWELLS = new Set([1053, 1927]);

export function isFarewell({ code }: ServerError): boolean {
  return FAREWELLS.has(code);
}

/** The proxy's own commands have short responses. In bytes. */
const LONGEST_OWN_RESPONSE = 4 << 20;
/** After this many ms of silence, the system checks whether the server still exists. */
const KEEPALIVE = 30_000;

/** It has an empty list of certificate authorities, so that the system's are not loaded. */
let clientContext: SecureContext | undefined;
/** Resuming saves the certificate's signature, for applications that connect for each request. */
const tlsSessions = new WeakMap<Route, Buffer>();

const ignore = (): void => undefined;

export interface OwnResponse {
  readonly bytes: Buffer;
  /** The status after its last result. */
  readonly status: number;
  readonly statementId: number;
}

export class ServerConnection {
  readonly route: Route;
  readonly greeting: Promise<Greeting>;
  readonly #isEncrypted: boolean;
  readonly #buffers = new ReadBuffers();
  readonly #pending = new Set<(error: Error) => void>();
  #socket: Socket;
  #reader = new ResponseReader(CAPABILITY.sessionTrack);
  #deferred: Buffer | undefined;
  /** Why it has ended. */
  #lost: string | undefined;
  /** The connection's id on the server. */
  id = 0;
  isLoggedIn = false;
  onLost = (_reason: string): void => undefined;
  onDrain = (): void => undefined;

  /** @param isEncrypted whether to use TLS. The servers' certificates are self-signed, so it does not verify them. */
  constructor(route: Route, isEncrypted: boolean) {
    this.route = route;
    this.#isEncrypted = isEncrypted;
    route.sessions += 1;
    const address = { host: route.host, port: route.news?.port ?? 0 };
    const options = { ...address, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE };
    this.#socket = this.#watch(connect({ ...options, onread: this.#reading() }));
    this.greeting = this.#receive('one-packet').then(({ bytes }) => {
      const greeting = parseGreeting(bytes.subarray(HEADER));
      this.id = greeting.connectionId;
      return greeting;
    });
    // Its owner may have given up before it waits for this.
    this.greeting.catch(() => undefined);
  }

  get isOpen(): boolean {
    return this.#lost === undefined;
  }

  /** The port that the server's process list shows. */
  get localPort(): number | undefined {
    return this.#socket.localPort;
  }

  /** Whether the server reads more slowly than the client sends. */
  get isBackedUp(): boolean {
    return this.#socket.writableNeedDrain;
  }

  #reading(): { buffer: () => Buffer; callback: (length: number, buffer: Uint8Array) => boolean } {
    return {
      buffer: () => this.#buffers.next(),
      callback: (length, buffer) => {
        this.#buffers.noteRead(length);
        this.#read((buffer as Buffer).subarray(0, length));
        return true;
      },
    };
  }

  #read(bytes: Buffer): void {
    try {
      this.#reader.push(bytes);
    } catch (error) {
      this.cut(messageOf(error));
    }
  }

  #watch(socket: Socket): Socket {
    return socket
      .on('error', (error) => this.cut(error.message))
      .on('end', () => this.cut('the server has closed the connection'))
      .on('drain', () => this.onDrain());
  }

  /**
   * Logs in, or changes the user of a connection that has.
   * @returns the payload of the server's OK packet
   * @throws ServerError if the server refuses, and ServerLost
   */
  async logIn(login: Login, password: PasswordHashes): Promise<Buffer> {
    const token = tokenFor(password, (await this.greeting).scramble);
    const request = this.isLoggedIn
      ? packet(0, changeUserPayload(login, token))
      : await this.#loginPacket(login, token);
    let { bytes } = await this.request(request, 'one-packet');
    // During a rotation an account has several passwords, and the server asks again for each.
    while (bytes[HEADER] === MARKER.eof) {
      const again = tokenFor(password, scrambleOfAuthSwitch(bytes.subarray(HEADER)));
      ({ bytes } = await this.request(packet(bytes.readUInt8(3) + 1, again), 'one-packet'));
    }
    this.isLoggedIn = true;
    return bytes.subarray(HEADER);
  }

  async #loginPacket(login: Login, token: Buffer): Promise<Buffer> {
    this.#reader = new ResponseReader(login.capabilities);
    // A single server of the previous release has no certificate.
    if (!this.#isEncrypted || ((await this.greeting).capabilities & CAPABILITY.ssl) === 0)
      return packet(1, loginPayload(login, token, false));
    const tls = await import('node:tls');
    const secureContext = (clientContext ??= tls.createSecureContext({ ca: [] }));
    if (this.#lost !== undefined) throw new ServerLost(this.#lost);
    this.write(packet(1, loginHead(login, true)));
    // Node gives a socket that it upgrades to TLS no buffers of the caller's.
    const secure = tls.connect({
      socket: this.#socket,
      secureContext,
      rejectUnauthorized: false,
      session: tlsSessions.get(this.route),
    });
    secure.on('session', (session: Buffer) => tlsSessions.set(this.route, session));
    this.#socket = this.#watch(secure).on('data', (bytes: Buffer) => this.#read(bytes));
    return packet(2, loginPayload(login, token, true));
  }

  /** Sends a client's command. */
  send(bytes: Buffer, receiver: Receiver): void {
    this.#reader.expect(receiver);
    this.write(bytes);
  }

  write(bytes: Buffer): void {
    const deferred = this.#deferred;
    this.#deferred = undefined;
    if (this.#lost === undefined)
      this.#socket.write(deferred === undefined ? bytes : Buffer.concat([deferred, bytes]));
  }

  /** Sends a statement together with the next command, which saves both sides a wake-up. */
  defer(sql: string, onError: (error: ServerError) => void): void {
    this.#reader.expect({
      shape: 'results',
      onData: ignore,
      onEnd: ignore,
      onError: (error) => (isFarewell(error) ? this.cut(error.message) : onError(error)),
    });
    this.#deferred = Buffer.concat([this.#deferred ?? Buffer.alloc(0), command(COMMAND.query, sql)]);
  }

  /** Sends what is written during this turn of the event loop together. */
  batch(): void {
    const socket = this.#socket;
    socket.cork();
    process.nextTick(() => socket.uncork());
  }

  /**
   * Sends one of the proxy's own commands. The caller need not wait for the response before it sends the next.
   * @throws ServerError, and ServerLost
   */
  request(bytes: Buffer, shape: Shape = 'results'): Promise<OwnResponse> {
    const response = this.#receive(shape);
    this.write(bytes);
    return response;
  }

  query(sql: string): Promise<OwnResponse> {
    return this.request(command(COMMAND.query, sql));
  }

  #receive(shape: Shape): Promise<OwnResponse> {
    if (this.#lost !== undefined) return Promise.reject(new ServerLost(this.#lost));
    return new Promise((resolve, reject) => {
      const parts: Buffer[] = [];
      const response = { length: 0, status: 0, statementId: 0, error: undefined as ServerError | undefined };
      this.#pending.add(reject);
      this.#reader.expect({
        shape,
        onData: (bytes) => {
          parts.push(Buffer.from(bytes));
          response.length += bytes.length;
          if (response.length > LONGEST_OWN_RESPONSE) this.cut('a response is too long');
        },
        onResult: ({ status }) => void (response.status = status),
        onPrepared: (id) => (response.statementId = id),
        onError: (error) => (isFarewell(error) ? this.cut(error.message) : void (response.error = error)),
        onEnd: () => {
          this.#pending.delete(reject);
          if (response.error === undefined)
            resolve({ ...response, bytes: parts.length === 1 && parts[0] ? parts[0] : Buffer.concat(parts) });
          else reject(response.error);
        },
      });
    });
  }

  /** The bytes that a receiver has just got are still needed after it returns. */
  keepBuffer(): void {
    this.#buffers.keep();
  }

  /** Called when a response has ended. */
  rest(): void {
    this.#buffers.shrink();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Ends the connection without telling its owner. The server counts one that ends without a `QUIT` as aborted. */
  close(isIdle: boolean): void {
    if (this.#lost !== undefined) return;
    this.#deferred = undefined;
    if (isIdle && this.isLoggedIn) this.write(command(COMMAND.quit));
    this.#end('the proxy has closed it', isIdle);
  }

  cut(reason: string): void {
    if (this.#lost !== undefined) return;
    this.#end(reason, false);
    this.onLost(reason);
  }

  #end(reason: string, flushes: boolean): void {
    this.#lost = reason;
    this.route.sessions -= 1;
    this.#reader.stop();
    if (flushes && this.#socket.writableLength > 0) this.#socket.destroySoon();
    else this.#socket.destroy();
    for (const reject of this.#pending) reject(new ServerLost(reason));
  }
}
