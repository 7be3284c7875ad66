/** The server side of calls between Holdfast's processes. Its listener must have authenticated the client. */
import { addAbortSignal, Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError, UserError } from '../errors.ts';
import { decode, decodeStream, encode, encodeStream, isStream, OtherRelease, receive } from './messages.ts';

/**
 * Reads one call, runs it, and writes its response. The method's own failure is part of the response.
 * @param gone is aborted when the client has cancelled or disconnected
 * @throws if the input is not a call, or the response cannot be written
 */
export type Server = (input: AsyncIterable<Uint8Array>, output: Writable, gone: AbortSignal) => Promise<void>;

/**
 * Serves the functions that are the object's own properties. `only` makes such an object from an instance of a class.
 * @param maxCallBytes limits a call's arguments, apart from the bytes of its stream
 */
export function serve(methods: object, maxCallBytes?: number): Server {
  const known = new Map<string, unknown>(Object.entries(methods));
  return async (input, output, gone) => {
    const messages = decode(input, maxCallBytes);
    const { value: call } = await messages.next();
    if (call?.[0] !== 'call') throw new OtherRelease();
    const [, name, sent] = call;
    let isRunning = true;
    const args = sent.map((argument, index) => {
      if (argument === 'signal') return gone;
      if (argument === 'stream') return decodeStream(() => receive(messages));
      if (argument !== 'callback') return argument.value;
      return (value: unknown) => {
        if (isRunning) output.write(encode(['callback', index, { value }]));
      };
    });
    const run = async (): Promise<unknown> => {
      const method = known.get(name);
      if (typeof method !== 'function') throw new OperationError(`there is no method ${name}`);
      const result: unknown = await method(...args);
      return result instanceof Readable ? addAbortSignal(gone, result) : result;
    };
    await pipeline(
      respond(() => run().finally(() => (isRunning = false))),
      output,
    );
  };
}

async function* respond(run: () => Promise<unknown>): AsyncGenerator<string | Uint8Array> {
  try {
    const value = await run();
    if (isStream(value)) {
      yield encode(['stream']);
      yield* encodeStream(value);
    } else yield encode(['result', { value }]);
  } catch (error) {
    yield encode(['error', messageOf(error), error instanceof UserError]);
  }
}

/** Returns a plain object with these methods of an instance, or of a client. */
export function only<Methods extends object, Name extends keyof Methods>(
  object: Methods,
  names: readonly Name[],
): Pick<Methods, Name> {
  const bound = names.map((name) => [name, (object[name] as () => unknown).bind(object)]);
  return Object.fromEntries(bound) as Pick<Methods, Name>;
}
