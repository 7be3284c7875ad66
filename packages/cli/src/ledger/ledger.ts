/** `holdfast ledger append`, `tail`, `prove`, `checkpoint`, `key` and `erase`. */
import { isUtf8 } from 'node:buffer';
import { OperationError, UserError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import { connectLedger } from '../operations/connect-ledger.ts';
import { parseCheckpoint } from '@holdfast/ledger/checkpoints';
import {
  LedgerConflictError,
  LedgerRefusedError,
  MAX_PAYLOAD_BYTES,
  type Entry,
  type Ledger,
} from '@holdfast/ledger/client';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';

export interface LedgerAppendOptions extends CommonOptions {
  readonly key: string;
}

export interface LedgerTailOptions extends CommonOptions {
  readonly from?: number;
  readonly follow?: boolean;
}

export interface LedgerProveOptions extends CommonOptions {
  readonly size?: number;
}

/** By default `tail` starts with this many entries. */
const LAST = 10;

/** The payload is standard input, byte for byte. */
export async function ledgerAppend(
  log: string,
  { key, ...options }: LedgerAppendOptions,
  context: CommandContext,
): Promise<number> {
  // Node has already replaced the bytes of an argument that are not UTF-8, so two such keys could become the same.
  if (key.includes('\uFFFD'))
    throw new UserError('--key is not UTF-8, or holds U+FFFD; convert it, for example with iconv');
  const ledger = await openLedger(options, context);
  const payload = await payloadOf(process.stdin);
  printJson(context, await ledger.append(log, { key, payload }).catch(asUserError));
  return 0;
}

/** A byte order mark is part of the payload, like every other byte. @throws UserError */
export async function payloadOf(input: AsyncIterable<Buffer>): Promise<string> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > MAX_PAYLOAD_BYTES)
      throw new UserError(
        `the payload on standard input has more than ${MAX_PAYLOAD_BYTES} bytes; split it, or append its hash`,
      );
  }
  if (isUtf8(bytes)) return bytes.toString('utf8');
  throw new UserError(
    'the payload on standard input is not UTF-8; convert it (iconv -f latin1 -t utf-8), or keep its bytes with base64',
  );
}

export async function ledgerTail(
  log: string,
  options: LedgerTailOptions,
  context: CommandContext,
): Promise<number> {
  const ledger = await openLedger(options, context);
  const show = (entry: Entry): void => {
    if (options.json === true) printJson(context, entry);
    else
      print(
        context,
        `${entry.seq}  ${entry.time}  ${printable(entry.key)}  ${printable(entry.payload ?? '(erased)')}`,
      );
  };
  const first = options.from ?? Math.max(1, (await sizeOf(ledger, log)) - LAST + 1);
  if (options.follow === true) {
    const follow = async (): Promise<void> => {
      for await (const entry of ledger.follow(log, first, context.interrupted)) show(entry);
    };
    await follow().catch(asUserError);
    return 0;
  }
  for (let from = first; !context.interrupted.aborted;) {
    const entries = await ledger.read(log, from).catch(asUserError);
    entries.forEach(show);
    if (entries.length === 0) break;
    from += entries.length;
  }
  return 0;
}

/** A log does not exist before its first entry, so 404 means that it is empty. */
async function sizeOf(ledger: Ledger, log: string): Promise<number> {
  const { size } = await ledger.state(log).catch((error: unknown) => {
    if (error instanceof LedgerRefusedError && error.cause === 404) return { size: 0 };
    return asUserError(error);
  });
  return size;
}

export async function ledgerProve(
  log: string,
  seq: string,
  { size, ...options }: LedgerProveOptions,
  context: CommandContext,
): Promise<number> {
  const ledger = await openLedger(options, context);
  printJson(context, await ledger.prove(log, numberOf(seq), size).catch(asUserError));
  return 0;
}

export async function ledgerCheckpoint(
  log: string,
  { size, ...options }: LedgerProveOptions,
  context: CommandContext,
): Promise<number> {
  const ledger = await openLedger(options, context);
  const checkpoint = await ledger.checkpoint(log, size).catch(asUserError);
  const { origin, size: signed, root } = parseCheckpoint(checkpoint);
  if (options.json === true)
    printJson(context, { log, origin, size: signed, root: root.toString('base64'), checkpoint });
  else context.stdout.write(checkpoint);
  return 0;
}

export async function ledgerKey(
  log: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const ledger = await openLedger(options, context);
  const { publicKey } = await ledger.state(log).catch(asUserError);
  // For a log without a key, requesting a checkpoint makes the ledger say why it does not sign.
  if (!publicKey) await ledger.checkpoint(log).catch(asUserError);
  if (options.json === true) printJson(context, { log, publicKey });
  else print(context, publicKey);
  return 0;
}

export async function ledgerErase(
  log: string,
  seq: string,
  options: CommonOptions,
  context: CommandContext,
): Promise<number> {
  const ledger = await openLedger(options, context);
  const entry = await ledger.erase(log, numberOf(seq)).catch(asUserError);
  if (options.json === true) printJson(context, entry);
  else
    print(
      context,
      `The payload of entry ${entry.seq} is erased; its number, time and hash stay. Copies remain for a time, such as in binary logs: see docs/guides/ledger.md.`,
    );
  return 0;
}

function numberOf(text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new UserError(`an entry has a number from 1 on, not ${JSON.stringify(text)}`);
}

/** A refusal by the ledger is the caller's mistake, unless the reason is that a log was changed. */
export function asUserError(error: unknown): never {
  if (error instanceof LedgerRefusedError && error.cause === 409) throw new OperationError(error.message);
  const isTheirs = error instanceof LedgerRefusedError || error instanceof LedgerConflictError;
  throw isTheirs ? new UserError(error.message, { cause: error }) : error;
}

async function openLedger(options: CommonOptions, context: CommandContext): Promise<Ledger> {
  return (await connectLedger(targetOf(options, context))).connect();
}
