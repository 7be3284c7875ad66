/**
 * The packets of MariaDB's client protocol that the SQL proxy reads or writes (mariadb.com/kb/en/clientserver-protocol). A packet is
 * a 3-byte length, a sequence number and a payload. Pure.
 */

export const HEADER = 4;
/** A packet of this length is continued by the next one. */
export const MAX_PAYLOAD = 0xff_ff_ff;

export const COMMAND = {
  quit: 0x01,
  initDb: 0x02,
  query: 0x03,
  fieldList: 0x04,
  statistics: 0x09,
  processKill: 0x0c,
  ping: 0x0e,
  changeUser: 0x11,
  prepare: 0x16,
  execute: 0x17,
  longData: 0x18,
  closeStatement: 0x19,
  resetStatement: 0x1a,
  setOption: 0x1b,
  fetch: 0x1c,
  resetConnection: 0x1f,
  bulkExecute: 0xfa,
} as const;

export const CAPABILITY = {
  mysql: 1,
  withDatabase: 1 << 3,
  compress: 1 << 5,
  ignoreSpace: 1 << 8,
  protocol41: 1 << 9,
  interactive: 1 << 10,
  ssl: 1 << 11,
  secureConnection: 1 << 15,
  multiStatements: 1 << 16,
  pluginAuth: 1 << 19,
  attributes: 1 << 20,
  longAuthData: 1 << 21,
  sessionTrack: 1 << 23,
  deprecateEof: 1 << 24,
  optionalMetadata: 1 << 25,
  zstd: 1 << 26,
} as const;

export const STATUS = {
  inTransaction: 1,
  autocommit: 2,
  moreResults: 8,
  cursorExists: 0x40,
  lastRowSent: 0x80,
  noBackslashEscapes: 0x2_00,
  inReadOnlyTransaction: 0x20_00,
  stateChanged: 0x40_00,
  ansiQuotes: 0x80_00,
} as const;

/** The first byte of a server's packet. */
export const MARKER = { ok: 0x00, localFile: 0xfb, null: 0xfb, eof: 0xfe, error: 0xff } as const;

/** The peer has sent something that the protocol does not allow. */
export class ProtocolError extends Error {}

/** An error as MariaDB sends it. */
export class ServerError extends Error {
  readonly code: number;
  readonly sqlState: string;

  constructor(code: number, sqlState: string, message: string) {
    super(message);
    this.code = code;
    this.sqlState = sqlState;
  }
}

/** Reads a payload's fields in order. Every method throws ProtocolError past its end. */
export class Fields {
  readonly #payload: Buffer;
  #at: number;

  constructor(payload: Buffer, at = 0) {
    this.#payload = payload;
    this.#at = at;
  }

  get at(): number {
    return this.#at;
  }

  get isOver(): boolean {
    return this.#at >= this.#payload.length;
  }

  bytes(length: number): Buffer {
    return this.#payload.subarray(this.#skip(length), this.#at);
  }

  /** @param length at most 6 */
  integer(length: number): number {
    return this.#payload.readUIntLE(this.#skip(length), length);
  }

  /** Reads a length-encoded integer, which is not exact above 2^53. */
  count(): number {
    const first = this.integer(1);
    if (first < 0xfc) return first;
    if (first < 0xfe) return this.integer(first - 0xfa);
    return this.integer(4) + this.integer(4) * 2 ** 32;
  }

  counted(): Buffer {
    return this.bytes(this.count());
  }

  /** Reads up to a zero byte or the end. */
  terminated(): Buffer {
    const zero = this.#payload.indexOf(0, this.#at);
    if (zero === -1) return this.rest();
    return this.bytes(zero + 1 - this.#at).subarray(0, -1);
  }

  rest(): Buffer {
    return this.bytes(this.#payload.length - this.#at);
  }

  #skip(length: number): number {
    const from = this.#at;
    if (length < 0 || from + length > this.#payload.length) throw new ProtocolError('a packet is too short');
    this.#at += length;
    return from;
  }
}

export function integer(value: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  bytes.writeUIntLE(value, 0, length);
  return bytes;
}

/** Prefixes the bytes with their length-encoded length. */
export function counted(bytes: Buffer): Buffer {
  const { length } = bytes;
  const prefix = length < 0xfb ? integer(length, 1) : integer(0xfd + length * 0x1_00, 4);
  return Buffer.concat([prefix, bytes]);
}

/** Returns one packet, so the parts together must be shorter than `MAX_PAYLOAD`. */
export function packet(sequence: number, ...parts: readonly Buffer[]): Buffer {
  const whole = Buffer.concat([Buffer.allocUnsafe(HEADER), ...parts]);
  whole.writeUIntLE(whole.length - HEADER, 0, 3);
  whole[3] = sequence & 0xff;
  return whole;
}

/** The proxy holds a client's text as Latin-1, which keeps the bytes of every character set. */
export function command(code: number, text = ''): Buffer {
  return packet(0, Buffer.from(String.fromCodePoint(code) + text, 'latin1'));
}

export function okPacket(sequence: number, status: number): Buffer {
  return packet(sequence, Buffer.from([MARKER.ok, 0, 0]), integer(status, 4));
}

export function errorPacket(sequence: number, { code, sqlState, message }: ServerError): Buffer {
  const text = Buffer.from(`#${sqlState}${message}`, 'latin1');
  return packet(sequence, integer(MARKER.error, 1), integer(code, 2), text);
}

/** An error in place of a greeting has no SQLSTATE. */
export function parseError(payload: Buffer): ServerError {
  const fields = new Fields(payload, 1);
  const code = fields.integer(2);
  const [, sqlState = 'HY000', message = ''] =
    /^(?:#(.{5}))?(.*)$/s.exec(fields.rest().toString('latin1')) ?? [];
  return new ServerError(code, sqlState, message);
}

/** The end of a successful result. */
export interface Completion {
  /** -1 after rows, as `ROW_COUNT()` has it. */
  readonly affectedRows: number;
  readonly insertId: number;
  readonly status: number;
  readonly warnings: number;
  /** What an OK packet says about the session. An EOF packet has no room for it, so its report comes with a later OK packet. */
  readonly report?: SessionReport;
}

/** The entries of the two trackers that the proxy turns on. Those about transactions come only when they have changed. */
export interface SessionReport {
  hasChanged: boolean;
  /** The statements that would set up the current or next transaction again. */
  characteristics?: string;
  hasTableLocks?: boolean;
  /** The transaction has read transactional tables, and no others. */
  readsOnlySnapshot?: boolean;
}

/** Parses an OK packet, which also ends rows if the client has deprecated EOF packets. */
export function parseOk(payload: Buffer): Completion {
  const fields = new Fields(payload, 1);
  const affected = fields.count();
  const insertId = fields.count();
  const affectedRows = payload[0] === MARKER.ok ? affected : -1;
  return { affectedRows, insertId, status: fields.integer(2), warnings: fields.integer(2) };
}

export function parseEof(payload: Buffer): Completion {
  const fields = new Fields(payload, 1);
  return { affectedRows: -1, insertId: 0, warnings: fields.integer(2), status: fields.integer(2) };
}

const TRACKER = { stateChange: 2, characteristics: 4, transactionState: 5 } as const;

/**
 * Divides an OK packet into the report for the proxy, and the payload for the client.
 * @param keeps which of the trackers' entries the client has asked for
 * @param info replaces the packet's text
 */
export function splitOk(
  payload: Buffer,
  keeps: 'none' | 'usual' | 'all',
  info?: Buffer,
): { readonly report: SessionReport; readonly forClient: Buffer } {
  const fields = new Fields(payload, 1);
  fields.count();
  fields.count();
  const statusAt = fields.at;
  const status = fields.integer(2);
  fields.integer(2);
  const head = payload.subarray(0, fields.at);
  const own = fields.isOver ? fields.rest() : fields.counted();
  const text = info ?? own;
  const { report, kept } = readEntries(fields.isOver ? fields.rest() : fields.counted(), keeps);
  if (kept.length > 0)
    return { report, forClient: Buffer.concat([head, counted(text), counted(Buffer.concat(kept))]) };
  head.writeUInt16LE(status & ~STATUS.stateChanged, statusAt);
  return { report, forClient: text.length === 0 ? head : Buffer.concat([head, counted(text)]) };
}

function readEntries(entries: Buffer, keeps: string): { report: SessionReport; kept: Buffer[] } {
  const fields = new Fields(entries);
  const report: SessionReport = { hasChanged: false };
  const kept: Buffer[] = [];
  while (!fields.isOver) {
    const from = fields.at;
    const type = fields.integer(1);
    const data = fields.counted();
    if (type === TRACKER.stateChange) report.hasChanged = true;
    else if (type === TRACKER.characteristics) report.characteristics = data.toString('latin1', 1);
    else if (type === TRACKER.transactionState) {
      report.hasTableLocks = data.includes('L');
      report.readsOnlySnapshot = data.includes('R') && !data.includes('r');
    } else if (keeps === 'usual') kept.push(entries.subarray(from, fields.at));
  }
  return { report, kept: keeps === 'all' && entries.length > 0 ? [entries] : kept };
}

/** Returns the payloads of whole packets that are not continued. */
export function payloadsOf(bytes: Buffer): Buffer[] {
  const fields = new Fields(bytes);
  const payloads = [] as Buffer[];
  while (!fields.isOver) payloads.push(fields.bytes(fields.integer(HEADER) & MAX_PAYLOAD));
  return payloads;
}

/** Returns the payloads of the rows of a response's first result. */
export function resultRows(result: Buffer, capabilities: number): Buffer[] {
  const [head = Buffer.alloc(0), ...others] = payloadsOf(result);
  const columns = new Fields(head).count();
  const rest = others.slice(columns + ((capabilities & CAPABILITY.deprecateEof) === 0 ? 1 : 0));
  return rest.slice(
    0,
    rest.findIndex(([first]) => first === MARKER.eof),
  );
}

export interface Column {
  /** The id of the collation in which its text is sent. */
  readonly collation: number;
  readonly type: number;
}

/** A column's definition ends with fields of fixed lengths. */
export function resultColumns(result: Buffer): Column[] {
  const [head = Buffer.alloc(0), ...others] = payloadsOf(result);
  return others.slice(0, new Fields(head).count()).map((definition) => ({
    collation: definition.readUInt16LE(definition.length - 12),
    type: definition.readUInt8(definition.length - 6),
  }));
}

/** A row of a result. Its text is Latin-1, which keeps the bytes. */
export type Row = readonly (string | null)[];

/** The first row of a result, or no values without one. */
export interface FirstRow {
  readonly row: Row;
  readonly columns: readonly Column[];
}

/** Returns the values of a row in the text protocol. */
export function textValues(row: Buffer): (string | null)[] {
  const fields = new Fields(row);
  const values = [] as (string | null)[];
  while (!fields.isOver) {
    const isNull = row[fields.at] === MARKER.null;
    if (isNull) fields.integer(1);
    values.push(isNull ? null : fields.counted().toString('latin1'));
  }
  return values;
}
