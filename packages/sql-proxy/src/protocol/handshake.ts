/** The packets of a login with `mysql_native_password`, which is the method of all of Holdfast's accounts. Pure. */
import { hash, randomBytes, timingSafeEqual } from 'node:crypto';
import { CAPABILITY, COMMAND, counted, Fields, integer, MARKER, ProtocolError } from './packets.ts';

const NATIVE_PASSWORD = 'mysql_native_password';
const SCRAMBLE_BYTES = 20;
const PROTOCOL_VERSION = 10;
const ZERO = Buffer.alloc(1);
/** The length of a TLS request, which is also how a login begins. */
const LOGIN_HEAD_BYTES = 32;

/** The proxy understands the capabilities up to `deprecateEof`. Bits 29 to 31 only concern the client library. */
const KNOWN = (2 * CAPABILITY.deprecateEof - 1) | (0b111 << 29);
/** These would change the packets. Clients also name others that were not offered, but then do without them. */
const REFUSED = {
  'zstd compression': CAPABILITY.zstd,
  'optional result set metadata': CAPABILITY.optionalMetadata,
};
/**
 * MariaDB's own: progress reports, bulk operations and extended type information. Cached metadata is left out, because the next
 * server could not know what the client has cached.
 */
const KNOWN_EXTENSIONS = 0b1101;
/** The proxy's own logins always have these. */
const TOWARDS_SERVER = CAPABILITY.secureConnection | CAPABILITY.pluginAuth | CAPABILITY.sessionTrack;

export interface Greeting {
  readonly version: Buffer;
  readonly connectionId: number;
  readonly scramble: Buffer;
  readonly capabilities: number;
  readonly extensions: number;
  readonly collation: number;
  readonly status: number;
}

/** What a client says about itself. Text is Latin-1, which keeps its bytes. */
export interface Login {
  readonly capabilities: number;
  readonly extensions: number;
  readonly maxPacket: number;
  readonly collation: number;
  readonly user: string;
  readonly database: string;
  readonly attributes: Buffer;
}

export interface LoginRequest {
  readonly login: Login;
  /** Undefined if the client has used another method. */
  readonly token: Buffer | undefined;
}

export function parseGreeting(payload: Buffer): Greeting {
  const fields = new Fields(payload);
  if (fields.integer(1) !== PROTOCOL_VERSION) throw new ProtocolError('the server is no MariaDB');
  const version = Buffer.from(fields.terminated());
  const connectionId = fields.integer(4);
  const firstPart = fields.bytes(9).subarray(0, 8);
  const low = fields.integer(2);
  const collation = fields.integer(1);
  const status = fields.integer(2);
  const capabilities = low | (fields.integer(2) << 16);
  const extensions = fields.bytes(11).readUInt32LE(7);
  const scramble = Buffer.concat([firstPart, fields.bytes(SCRAMBLE_BYTES - 8)]);
  return { version, connectionId, scramble, capabilities, extensions, collation, status };
}

/** Returns the server's greeting as the proxy offers it, with TLS and without what the proxy does not understand. */
export function offered(server: Greeting, connectionId: number): Greeting {
  const capabilities = (server.capabilities & KNOWN) | CAPABILITY.ssl | CAPABILITY.compress;
  return { ...server, connectionId, capabilities, extensions: server.extensions & KNOWN_EXTENSIONS };
}

export function greetingPayload(greeting: Greeting): Buffer {
  const { version, connectionId, scramble, capabilities, extensions, collation, status } = greeting;
  const middle = Buffer.alloc(32);
  middle.writeUInt32LE(connectionId, 1);
  scramble.copy(middle, 5, 0, 8);
  middle.writeUInt16LE(capabilities & 0xff_ff, 14);
  middle.writeUInt8(collation, 16);
  middle.writeUInt16LE(status, 17);
  middle.writeUInt16LE(capabilities >>> 16, 19);
  middle.writeUInt8(SCRAMBLE_BYTES + 1, 21);
  middle.writeUInt32LE(extensions, 28);
  const end = [scramble.subarray(8), ZERO, terminated(NATIVE_PASSWORD)];
  return Buffer.concat([integer(PROTOCOL_VERSION, 1), version, middle, ...end]);
}

export function asksForTls(payload: Buffer): boolean {
  return payload.length === LOGIN_HEAD_BYTES && (payload.readInt32LE() & CAPABILITY.ssl) !== 0;
}

/** Returns the name of what a login needs and the proxy lacks, if anything. */
export function unsupportedIn(payload: Buffer): string | undefined {
  const fields = new Fields(payload);
  const needed = CAPABILITY.protocol41 | CAPABILITY.secureConnection;
  const low = fields.integer(2);
  if ((low & needed) !== needed) return 'the protocol from before MySQL 4.1';
  const high = fields.integer(2) << 16;
  return Object.entries(REFUSED).find(([, capability]) => (high & capability) !== 0)?.[0];
}

export function parseLogin(payload: Buffer, greeting: Greeting): LoginRequest {
  const fields = new Fields(payload);
  const head = fields.bytes(LOGIN_HEAD_BYTES);
  const capabilities = head.readInt32LE() & (greeting.capabilities | CAPABILITY.mysql);
  const has = (capability: number): boolean => (capabilities & capability) !== 0;
  const user = fields.terminated().toString('latin1');
  const token = has(CAPABILITY.longAuthData) ? fields.counted() : fields.bytes(fields.integer(1));
  const database = has(CAPABILITY.withDatabase) ? fields.terminated().toString('latin1') : '';
  const { isNative, attributes } = parseLoginEnd(fields, capabilities);
  const extensions = has(CAPABILITY.mysql) ? 0 : head.readUInt32LE(28) & greeting.extensions;
  const maxPacket = head.readUInt32LE(4);
  const collation = head.readUInt8(8);
  const login = { capabilities, extensions, maxPacket, collation, user, database, attributes };
  return { login, token: isNative ? token : undefined };
}

export function parseChangeUser(payload: Buffer, before: Login): LoginRequest {
  const fields = new Fields(payload, 1);
  const user = fields.terminated().toString('latin1');
  const token = fields.bytes(fields.integer(1));
  const database = fields.terminated().toString('latin1');
  const collation = fields.isOver ? before.collation : fields.integer(2);
  const { isNative, attributes } = parseLoginEnd(fields, before.capabilities);
  return { login: { ...before, user, database, collation, attributes }, token: isNative ? token : undefined };
}

function parseLoginEnd(fields: Fields, capabilities: number): { isNative: boolean; attributes: Buffer } {
  const plugin = (capabilities & CAPABILITY.pluginAuth) === 0 ? '' : fields.terminated().toString('latin1');
  const hasAttributes = (capabilities & CAPABILITY.attributes) !== 0 && !fields.isOver;
  const attributes = Buffer.from(hasAttributes ? fields.counted() : []);
  return { isNative: plugin === '' || plugin === NATIVE_PASSWORD, attributes };
}

/** Returns how a login to a server begins. By itself, it asks for TLS. */
export function loginHead(login: Login, isEncrypted: boolean): Buffer {
  const without = CAPABILITY.ssl | CAPABILITY.longAuthData | CAPABILITY.compress;
  const own = TOWARDS_SERVER | CAPABILITY.withDatabase | (isEncrypted ? CAPABILITY.ssl : 0);
  const head = Buffer.alloc(LOGIN_HEAD_BYTES);
  head.writeInt32LE((login.capabilities & ~without) | own);
  head.writeUInt32LE(login.maxPacket, 4);
  head.writeUInt8(login.collation & 0xff, 8);
  head.writeUInt32LE(login.extensions, 28);
  return head;
}

export function loginPayload(login: Login, token: Buffer, isEncrypted: boolean): Buffer {
  return Buffer.concat([loginHead(login, isEncrypted), ...credentials(login, token), ...loginEnd(login)]);
}

export function changeUserPayload(login: Login, token: Buffer): Buffer {
  const code = integer(COMMAND.changeUser, 1);
  const collation = integer(login.collation, 2);
  return Buffer.concat([code, ...credentials(login, token), collation, ...loginEnd(login)]);
}

function credentials({ user, database }: Login, token: Buffer): Buffer[] {
  return [terminated(user), counted(token), terminated(database)];
}

function loginEnd({ capabilities, attributes }: Login): Buffer[] {
  const hasAttributes = (capabilities & CAPABILITY.attributes) !== 0;
  return [terminated(NATIVE_PASSWORD), ...(hasAttributes ? [counted(attributes)] : [])];
}

/** Some clients treat the scramble as text that ends at a zero byte. */
export function newScramble(): Buffer {
  return Buffer.from(randomBytes(SCRAMBLE_BYTES).toString('base64').slice(0, SCRAMBLE_BYTES));
}

/** Returns the request to authenticate again, with this scramble. */
export function authSwitchPayload(scramble: Buffer): Buffer {
  return Buffer.concat([integer(MARKER.eof, 1), terminated(NATIVE_PASSWORD), scramble, ZERO]);
}

export function scrambleOfAuthSwitch(payload: Buffer): Buffer {
  const fields = new Fields(payload, 1);
  const plugin = fields.terminated().toString('latin1');
  if (plugin !== NATIVE_PASSWORD) throw new ProtocolError(`the server asks for the method ${plugin}`);
  return fields.bytes(SCRAMBLE_BYTES);
}

/** A password as the method uses it: its SHA-1, and the SHA-1 of that, which the server stores. */
export interface PasswordHashes {
  readonly once: Buffer;
  readonly twice: Buffer;
}

export function passwordHashes(password: string): PasswordHashes {
  const once = hash('sha1', password, 'buffer');
  return { once, twice: hash('sha1', once, 'buffer') };
}

export function tokenFor({ once, twice }: PasswordHashes, scramble: Buffer): Buffer {
  const token = hash('sha1', Buffer.concat([scramble, twice]), 'buffer');
  for (const [index, byte] of once.entries()) token[index] = token.readUInt8(index) ^ byte;
  return token;
}

export function isTokenFor(token: Buffer, password: PasswordHashes, scramble: Buffer): boolean {
  // A client sends nothing for an empty password.
  if (token.length === 0) return password.once.equals(hash('sha1', '', 'buffer'));
  return token.length === SCRAMBLE_BYTES && timingSafeEqual(token, tokenFor(password, scramble));
}

/**
 * Returns the text by which a client of MariaDB 11.4 or later trusts a self-signed certificate: only a server that knows the
 * password can compute it (MDEV-31855).
 * @param fingerprint the certificate's SHA-256
 */
export function certificateProof({ twice }: PasswordHashes, scramble: Buffer, fingerprint: Buffer): Buffer {
  const proof = hash('sha256', Buffer.concat([twice, scramble, fingerprint]), 'hex');
  return Buffer.from(`\u0001${proof.toUpperCase()}`, 'latin1');
}

function terminated(text: string): Buffer {
  return Buffer.from(`${text}\0`, 'latin1');
}
