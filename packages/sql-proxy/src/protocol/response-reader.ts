/**
 * Finds where a server's responses end, in bytes that arrive in any pieces. Rows and column definitions are passed on without being
 * copied or kept, so a result may have any size. Pure.
 */
import {
  CAPABILITY,
  HEADER,
  MARKER,
  MAX_PAYLOAD,
  packet,
  parseEof,
  parseError,
  parseOk,
  ProtocolError,
  splitOk,
  STATUS,
  type Completion,
  type ServerError,
} from './packets.ts';

/** How a response begins. After `cursor`, the columns may come without rows. */
export type Shape = 'results' | 'cursor' | 'prepared' | 'rows' | 'one-packet';

/** Gets one response. Each other method is called before `onData` gets the bytes that it is about. */
export interface Receiver {
  readonly shape: Shape;
  /** The client has turned on the proxy's trackers itself. */
  readonly keepsAllTrackers?: boolean;
  /** It is added to the sequence numbers, for a response that continues an earlier one. */
  readonly sequenceOffset?: number;
  /** The bytes are valid only until the socket's buffer is used again. */
  onData(bytes: Buffer): void;
  onResult?(result: Completion): void;
  /** With `withhold`, `onData` does not get the error's packet. */
  onError?(error: ServerError, sequence: number): 'withhold' | void;
  /** @returns the id that the client gets for the statement */
  onPrepared?(id: number, parameters: number): number;
  /** The server waits for the file of a `LOAD DATA LOCAL`. */
  onFileRequest?(sequence: number): void;
  onEnd(): void;
}

/** `columns` comes before the EOF packet that separates a result's columns from its rows. */
type State = Shape | 'columns' | 'ending' | 'ended';

/** An error packet with this code only reports progress. */
const PROGRESS = 0xff_ff;
/** No packet that the reader needs as a whole is nearly this long. */
const LONGEST_CONTROL_PACKET = 1 << 20;
const PREPARED_BYTES = 9;

export class ResponseReader {
  readonly #hasEofPackets: boolean;
  readonly #keepsTracking: boolean;
  readonly #receivers: Receiver[] = [];
  #state: State = 'ended';
  /** The beginning of a packet that cannot be judged yet. */
  #partial: Buffer | undefined;
  /** The bytes of the current packet, and the whole packets after it, that are passed on unread. */
  #bytesLeft = 0;
  #packetsLeft = 0;
  #isContinued = false;
  /** Where the bytes begin that the receiver has not got yet. */
  #from = 0;
  #isStopped = false;

  /** @param capabilities those of the client, which the server has too, along with session tracking */
  constructor(capabilities: number) {
    this.#hasEofPackets = (capabilities & CAPABILITY.deprecateEof) === 0;
    this.#keepsTracking = (capabilities & CAPABILITY.sessionTrack) !== 0;
  }

  /** Responses come in the order of these calls. */
  expect(receiver: Receiver): void {
    if (this.#receivers.push(receiver) === 1) this.#state = receiver.shape;
  }

  /** No receiver is called any more, not even for the bytes that are being read. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @throws ProtocolError for bytes that nobody expects, or that are no response */
  push(received: Buffer): void {
    const bytes = this.#partial === undefined ? received : Buffer.concat([this.#partial, received]);
    this.#partial = undefined;
    this.#from = 0;
    for (let at = 0; at < bytes.length && !this.#isStopped;) {
      const receiver = this.#receivers[0];
      if (receiver === undefined) throw new ProtocolError('it has sent a packet that no command asked for');
      at = this.#read(bytes, at, receiver);
      this.#pass(bytes, at, receiver);
      if (this.#state === 'ended') this.#end(receiver);
      else if (at < bytes.length) {
        this.#partial = Buffer.from(bytes.subarray(at));
        return;
      }
    }
  }

  #end(receiver: Receiver): void {
    this.#receivers.shift();
    this.#state = this.#receivers[0]?.shape ?? 'ended';
    if (!this.#isStopped) receiver.onEnd();
  }

  #pass(bytes: Buffer, to: number, receiver: Receiver): void {
    const from = this.#from;
    this.#from = to;
    if (to > from && !this.#isStopped)
      receiver.onData(to - from === bytes.length ? bytes : bytes.subarray(from, to));
  }

  /** @returns the position up to which the bytes are understood, which is at most the response's end */
  #read(bytes: Buffer, start: number, receiver: Receiver): number {
    for (let at = start; ;) {
      const skipped = Math.min(this.#bytesLeft, bytes.length - at);
      at += skipped;
      this.#bytesLeft -= skipped;
      if (this.#bytesLeft > 0) return at;
      if (this.#state === 'ending' && this.#packetsLeft === 0) this.#state = 'ended';
      if (this.#state === 'ended' || bytes.length - at < HEADER) return at;
      const next = this.#readPacket(bytes, at, receiver);
      if (next === at) return at;
      at = next;
    }
  }

  /** @returns `at` if too little of the packet is there */
  #readPacket(bytes: Buffer, at: number, receiver: Receiver): number {
    const length = bytes.readUIntLE(at, 3);
    const end = at + HEADER + length;
    if (this.#isPassedUnread(length, length === 0 ? MARKER.ok : bytes[at + HEADER])) {
      this.#bytesLeft = length;
      this.#isContinued = length === MAX_PAYLOAD;
      renumber(bytes, at, receiver);
      return at + HEADER;
    }
    if (end > bytes.length) {
      if (length > LONGEST_CONTROL_PACKET && this.#state !== 'rows')
        throw new ProtocolError('a packet is too long');
      return at;
    }
    const payload = bytes.subarray(at + HEADER, end);
    const sequence = renumber(bytes, at, receiver);
    const replacement =
      payload[0] === MARKER.error
        ? this.#fail(payload, sequence, receiver)
        : this.#judge(payload, sequence, receiver);
    if (replacement === undefined) return end;
    this.#pass(bytes, at, receiver);
    this.#from = end;
    if (!this.#isStopped && replacement !== 'withhold') receiver.onData(packet(sequence, replacement));
    return end;
  }

  /** A row can begin like an EOF packet only if its first value has 16 MB. */
  #isPassedUnread(length: number, first: number | undefined): boolean {
    if (this.#isContinued) return true;
    if (first === undefined || first === MARKER.error) return false;
    if (this.#packetsLeft === 0)
      return this.#state === 'rows' && (first !== MARKER.eof || length === MAX_PAYLOAD);
    this.#packetsLeft -= 1;
    return true;
  }

  /** @returns the payload to pass on instead */
  #judge(payload: Buffer, sequence: number, receiver: Receiver): Buffer | undefined {
    if (this.#state === 'one-packet') this.#state = 'ended';
    else if (this.#state === 'prepared') this.#readPrepared(payload, receiver);
    else if (this.#state === 'columns') this.#endColumns(payload, receiver);
    else if (payload[0] === MARKER.ok || payload[0] === MARKER.eof) return this.#complete(payload, receiver);
    else if (payload[0] === MARKER.localFile) receiver.onFileRequest?.(sequence);
    else this.#beginColumns(payload);
    return undefined;
  }

  #fail(payload: Buffer, sequence: number, receiver: Receiver): 'withhold' | undefined {
    const error = parseError(payload);
    if (error.code === PROGRESS) return undefined;
    this.#packetsLeft = 0;
    this.#state = 'ended';
    return receiver.onError?.(error, sequence) ?? undefined;
  }

  #readPrepared(payload: Buffer, receiver: Receiver): void {
    if (payload.length < PREPARED_BYTES) throw new ProtocolError('a prepared statement has no id');
    const id = payload.readUInt32LE(1);
    const columns = payload.readUInt16LE(5);
    const parameters = payload.readUInt16LE(7);
    payload.writeUInt32LE(receiver.onPrepared?.(id, parameters) ?? id, 1);
    const separators = this.#hasEofPackets ? Math.sign(columns) + Math.sign(parameters) : 0;
    this.#packetsLeft = columns + parameters + separators;
    this.#state = 'ending';
  }

  #beginColumns(payload: Buffer): void {
    const first = payload[0];
    if (first === undefined || (first === 0xfc && payload.length < 3))
      throw new ProtocolError('a result has no columns');
    this.#packetsLeft = first === 0xfc ? payload.readUInt16LE(1) : first;
    this.#state = this.#hasEofPackets ? 'columns' : 'rows';
  }

  /** A procedure's own cursor shows in the status too, but more results follow there. */
  #endColumns(payload: Buffer, receiver: Receiver): void {
    const result = this.#readEof(payload);
    const isCursor = (result.status & (STATUS.cursorExists | STATUS.moreResults)) === STATUS.cursorExists;
    this.#state = receiver.shape === 'cursor' && isCursor ? 'ended' : 'rows';
    if (this.#state === 'ended') receiver.onResult?.(result);
  }

  #complete(payload: Buffer, receiver: Receiver): Buffer | undefined {
    const isEof = this.#hasEofPackets && payload[0] === MARKER.eof;
    const result = isEof ? this.#readEof(payload) : parseOk(payload);
    this.#state = (result.status & STATUS.moreResults) === 0 ? 'ended' : 'results';
    if (isEof || (result.status & STATUS.stateChanged) === 0) {
      receiver.onResult?.(result);
      return;
    }
    const wanted = receiver.keepsAllTrackers === true ? 'all' : 'usual';
    const { report, forClient } = splitOk(payload, this.#keepsTracking ? wanted : 'none');
    receiver.onResult?.({ ...result, report });
    return forClient;
  }

  #readEof(payload: Buffer): Completion {
    const result = parseEof(payload);
    payload.writeUInt16LE(result.status & ~STATUS.stateChanged, 3);
    return result;
  }
}

/** @returns the packet's sequence number */
function renumber(bytes: Buffer, at: number, { sequenceOffset = 0 }: Receiver): number {
  return (bytes[at + 3] = (bytes.readUInt8(at + 3) + sequenceOffset) & 0xff);
}
