/**
 * Greets a client and checks its password. The proxy must do that itself, because it logs in again for the client on each server. It
 * offers TLS, which current clients of MariaDB require even on loopback.
 */
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import {
  asksForTls,
  authSwitchPayload,
  certificateProof,
  greetingPayload,
  isTokenFor,
  newScramble,
  parseLogin,
  unsupportedIn,
  type Greeting,
  type Login,
  type LoginRequest,
  type PasswordHashes,
} from './protocol/handshake.ts';
import { HEADER, packet, ProtocolError, ServerError } from './protocol/packets.ts';
import { accessDenied, unsupported } from './proxy-errors.ts';
import { withoutLabel, type InstanceLabel } from './statistics/instance-label.ts';

export interface Passwords {
  /** Returns the valid passwords of a user, the current one first. */
  (user: string): readonly PasswordHashes[];
  /** The account that every login gets on the server, if the proxy accepts other users than accounts. */
  readonly account?: string;
}

/** A client that has proved its password, and waits for the response. */
export interface Admission {
  readonly login: Login;
  readonly label: InstanceLabel | undefined;
  /** The scramble that the client uses for a `COM_CHANGE_USER`. */
  readonly scramble: Buffer;
  /** The sequence number of the response. */
  readonly sequence: number;
  /** The text of the OK packet, by which a client trusts the proxy's certificate. */
  readonly proof: Buffer | undefined;
}

/** The client is told so, with this sequence number. */
export class LoginRefused extends ServerError {
  readonly sequence: number;

  constructor({ code, sqlState, message }: ServerError, sequence: number) {
    super(code, sqlState, message);
    this.sequence = sequence;
  }
}

/** A client's connection during a login. */
export interface LoginChannel {
  readonly isEncrypted: boolean;
  write(bytes: Buffer): void;
  /** Returns the next packet with its header. */
  read(): Promise<Buffer>;
}

/** A login with its attributes is far shorter than this many bytes. */
const LONGEST_LOGIN = 128 * 1024;

let identity: { readonly context: SecureContext; readonly fingerprint: Buffer } | undefined;

export class ClientLogin implements LoginChannel {
  /** It is replaced when TLS begins. */
  socket: Socket;
  isEncrypted = false;

  constructor(socket: Socket) {
    this.socket = socket;
  }

  /** @throws LoginRefused, or ProtocolError if the client has sent no login */
  async admit(greeting: Greeting, passwords: Passwords): Promise<Admission> {
    this.write(packet(0, greetingPayload(greeting)));
    let response = await this.read();
    if (asksForTls(response.subarray(HEADER))) {
      await this.#startTls();
      response = await this.read();
    }
    const sequence = response.readUInt8(3) + 1;
    const lacking = unsupportedIn(response.subarray(HEADER));
    if (lacking !== undefined) throw new LoginRefused(unsupported(lacking), sequence);
    const request = parseLogin(response.subarray(HEADER), greeting);
    return authenticate(this, { ...request, scramble: greeting.scramble, sequence }, passwords);
  }

  write(bytes: Buffer): void {
    this.socket.write(bytes);
  }

  /** It leaves what follows the packet in the socket, which may be the beginning of TLS. */
  read(): Promise<Buffer> {
    const { socket } = this;
    return new Promise((resolve, reject) => {
      let received: Buffer = Buffer.alloc(0);
      const onClose = (): void => reject(new ProtocolError('the client has left during its login'));
      const onData = (chunk: Buffer): void => {
        received = received.length === 0 ? chunk : Buffer.concat([received, chunk]);
        const length = received.length < HEADER ? HEADER : HEADER + received.readUIntLE(0, 3);
        if (length > LONGEST_LOGIN) return reject(new ProtocolError('a login is too long'));
        if (received.length < length) return;
        socket.off('data', onData).off('close', onClose).pause();
        if (received.length > length) socket.unshift(received.subarray(length));
        resolve(received.subarray(0, length));
      };
      if (socket.destroyed) onClose();
      else socket.on('data', onData).on('close', onClose).resume();
    });
  }

  async #startTls(): Promise<void> {
    const { createSecureContext, TLSSocket } = await import('node:tls');
    if (identity === undefined) {
      const pem = makeGroupCertificate();
      const fingerprint = Buffer.from(new X509Certificate(pem).fingerprint256.replaceAll(':', ''), 'hex');
      identity = { context: createSecureContext({ key: pem, cert: pem, ca: [] }), fingerprint };
    }
    if (this.socket.destroyed) throw new ProtocolError('the client has left during its login');
    const secure = new TLSSocket(this.socket, { isServer: true, secureContext: identity.context });
    this.socket = secure.on('error', () => secure.destroy());
    this.isEncrypted = true;
  }
}

/**
 * Checks a login or a change of the user. A client that has used another method or scramble is asked again.
 * @throws LoginRefused
 */
export async function authenticate(
  channel: LoginChannel,
  request: LoginRequest & Pick<Admission, 'scramble' | 'sequence'>,
  passwords: Passwords,
): Promise<Admission> {
  const { user, label } = withoutLabel(request.login.user);
  const login = { ...request.login, user };
  let { token, scramble, sequence } = request;
  const matching = (): PasswordHashes | undefined =>
    passwords(login.user).find((one) => token !== undefined && isTokenFor(token, one, scramble));
  let password = matching();
  if (password === undefined) {
    scramble = newScramble();
    channel.write(packet(sequence, authSwitchPayload(scramble)));
    const response = await channel.read();
    token = response.subarray(HEADER);
    sequence = response.readUInt8(3) + 1;
    password = matching();
  }
  if (password === undefined) throw new LoginRefused(accessDenied(login.user), sequence);
  const proof =
    channel.isEncrypted && identity ? certificateProof(password, scramble, identity.fingerprint) : undefined;
  return { login: { ...login, user: passwords.account ?? user }, label, scramble, sequence, proof };
}
