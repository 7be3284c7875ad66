/** The client side of calls between Holdfast's processes. */
import { Readable } from 'node:stream';
import { OperationError, UserError } from '../errors.ts';
import {
  decode,
  decodeStream,
  encode,
  encodeStream,
  isStream,
  receive,
  type Argument,
  type Message,
} from './messages.ts';

/** Delivers one request, and yields the bytes of its response. The signal closes the connection. */
export type Transport = (request: string | Readable, signal: AbortSignal) => AsyncIterable<Uint8Array>;

export type Remote<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never;
};

/**
 * Returns an object whose methods call those that `serve` was given. Arguments and results are JSON, except that:
 * - An AbortSignal argument cancels the call. The method gets a signal that is aborted when the client is gone.
 * - A function argument is a callback with one parameter and no result, for progress.
 * - One argument, and the result, may be an async iterable of bytes or of JSON values. It arrives as a Readable.
 *
 * A call throws the method's UserError as a UserError, and any other as an OperationError. It also throws OtherRelease,
 * the reason of an aborted signal, and the errors of the transport and of a stream argument.
 * @param signal cancels every call
 */
export function client<Methods>(transport: Transport, signal?: AbortSignal): Remote<Methods> {
  // With a method `then`, the client would be taken for a promise.
  const get = (_: object, name: string | symbol): unknown =>
    typeof name === 'string' && name !== 'then'
      ? (...args: unknown[]) => call(transport, name, args, signal)
      : undefined;
  return new Proxy({}, { get }) as Remote<Methods>;
}

async function call(
  transport: Transport,
  name: string,
  args: readonly unknown[],
  shared: AbortSignal | undefined,
): Promise<unknown> {
  const cut = new AbortController();
  const signal = AbortSignal.any([cut.signal, shared, ...args].filter((one) => one instanceof AbortSignal));
  signal.throwIfAborted();
  const line = encode(['call', name, args.map(toArgument)]);
  const upload = args.find(isStream);
  const request = upload === undefined ? line : Readable.from(withUpload(line, upload, cut));
  const messages = decode(transport(request, signal));
  let isComplete = false;
  const next = async (): Promise<Message> => {
    const message = await receive(messages).catch((error: unknown) => {
      // This keeps the first reason, of which the transport's error is only a consequence.
      cut.abort(error);
      throw signal.reason;
    });
    if (message[0] !== 'result' && message[0] !== 'end' && message[0] !== 'error') return message;
    isComplete = true;
    // A connection can be used again only if both directions have reached their end.
    if (typeof request !== 'string' && !request.readableEnded) cut.abort();
    else await messages.next().catch(() => undefined);
    if (message[0] === 'error') throw new (message[2] ? UserError : OperationError)(message[1]);
    return message;
  };
  for (;;) {
    const message = await next();
    if (message[0] === 'result') return message[1].value;
    if (message[0] !== 'callback') return decodeStream(next).once('close', () => isComplete || cut.abort());
    (args[message[1]] as (value: unknown) => void)(message[2].value);
  }
}

function toArgument(value: unknown): Argument {
  if (value instanceof AbortSignal) return 'signal';
  if (typeof value === 'function') return 'callback';
  return isStream(value) ? 'stream' : { value };
}

async function* withUpload(
  line: string,
  upload: AsyncIterable<unknown>,
  cut: AbortController,
): AsyncGenerator<string | Uint8Array> {
  try {
    yield line;
    yield* encodeStream(upload);
  } catch (error) {
    cut.abort(error);
  }
}
