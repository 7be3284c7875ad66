/**
 * The wire format of calls between Holdfast's processes. It needs only a stream of bytes in each direction.
 *
 * A message is a JSON array on one line. A request is a `call`, followed by its stream argument if it has one. A response
 * is any number of `callback`s, and then a `result`, an `error`, or a `stream`. A stream is any number of `item`s and
 * `bytes`, and then an `end` or an `error`, so a connection that breaks is never taken for a complete stream.
 */
import { Readable } from 'node:stream';
import { OperationError } from '../errors.ts';

/** The object around a value lets `undefined` survive JSON. */
export interface Value {
  readonly value?: unknown;
}

export type Argument = Value | 'signal' | 'stream' | 'callback';

export type Message =
  | readonly ['call', method: string, args: readonly Argument[]]
  | readonly ['callback', argument: number, Value]
  | readonly ['result', Value]
  | readonly ['error', message: string, isUserError: boolean]
  | readonly ['stream']
  | readonly ['item', unknown]
  // That many raw bytes follow the line. They are read as items, in whatever pieces they arrive.
  | readonly ['bytes', length: number]
  | readonly ['end'];

export type Messages = AsyncIterator<Message, void>;

/** The other side does not speak this protocol. */
export class OtherRelease extends OperationError {
  constructor() {
    super('the other process runs another release of Holdfast, so finish the upgrade. See: holdfast status');
  }
}

const NEWLINE = 0x0a;
const OPENING_BRACKET = 0x5b;

export function encode(message: Message): string {
  return `${JSON.stringify(message)}\n`;
}

/** @param maxLineBytes does not limit raw bytes, which are never collected */
export async function* decode(input: AsyncIterable<Uint8Array>, maxLineBytes = Infinity): Messages {
  const line = new Line(maxLineBytes);
  let rawBytes = 0;
  for await (let rest of input)
    while (rest.length > 0) {
      const size = rawBytes > 0 ? rawBytes : rest.indexOf(NEWLINE) + 1 || rest.length;
      const piece = rest.subarray(0, size);
      rest = rest.subarray(size);
      if (rawBytes > 0) {
        rawBytes -= piece.length;
        yield ['item', piece];
        continue;
      }
      const message = line.add(piece);
      if (message === undefined) continue;
      if (message[0] === 'bytes') rawBytes = message[1];
      else yield message;
    }
}

class Line {
  readonly #maxBytes: number;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the message if this piece completes it. */
  add(piece: Uint8Array): Message | undefined {
    if (this.#bytes === 0 && piece[0] !== OPENING_BRACKET) throw new OtherRelease();
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    if (this.#bytes > this.#maxBytes) throw new OperationError(`a message exceeds ${this.#maxBytes} bytes`);
    if (piece.at(-1) !== NEWLINE) return undefined;
    this.#bytes = 0;
    return JSON.parse(Buffer.concat(this.#pieces.splice(0)).toString()) as Message;
  }
}

/** @throws OperationError if there are no more messages */
export async function receive(messages: Messages): Promise<Message> {
  const { done, value: message } = await messages.next();
  if (done === true) throw new OperationError('the connection was closed too early');
  return message;
}

export function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}

export async function* encodeStream(source: AsyncIterable<unknown>): AsyncGenerator<string | Uint8Array> {
  for await (const item of source)
    if (item instanceof Uint8Array) yield* [encode(['bytes', item.length]), item];
    else yield encode(['item', item]);
  yield encode(['end']);
}

/** It reads one item ahead, so a slow consumer slows the sender. An item cannot be null. */
export function decodeStream(next: () => Promise<Message>): Readable {
  const stream = new Readable({
    objectMode: true,
    highWaterMark: 1,
    read() {
      next().then(
        (message) => this.push(message[0] === 'item' ? message[1] : null),
        (error: Error) => this.destroy(error),
      );
    },
  });
  // A consumer that has given up no longer listens, and any other still sees the error.
  return stream.on('error', () => undefined);
}
