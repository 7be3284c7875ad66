/** `ledger verify` checks a whole log by its entries, its checkpoints and the public key. */
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { EXIT_FAILED, messageOf, UserError } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { counted } from '@holdfast/base/text';
import type { LedgerAccess } from '@holdfast/client';
import { readExport, startCheck, type LogCheck } from '@holdfast/ledger/checkpoints';
import { LedgerRefusedError, type Ledger } from '@holdfast/ledger/client';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { connectLedger } from '../operations/connect-ledger.ts';
import { asUserError } from './ledger.ts';

export interface LedgerVerifyOptions extends CommonOptions {
  readonly publicKey?: string;
  readonly checkpoint?: readonly string[];
  readonly entries?: string;
}

interface Call {
  readonly log: string;
  readonly options: LedgerVerifyOptions;
  readonly context: CommandContext;
  /** Connects on first use, because an exported log can be verified without an application. */
  readonly access: () => Promise<LedgerAccess>;
}

/** @returns 0 when the log is complete and unchanged, 1 when it is not */
export async function ledgerVerify(
  log: string,
  options: LedgerVerifyOptions,
  context: CommandContext,
): Promise<number> {
  let access: Promise<LedgerAccess> | undefined;
  const call = {
    log,
    options,
    context,
    access: () => (access ??= connectLedger(targetOf(options, context))),
  };
  const given = await Promise.all((options.checkpoint ?? []).map(textOf));
  const { entries } = options;
  const check = await (entries === undefined ? checkLedger(given, call) : checkFile(entries, given, call));
  check.finish();
  return report(check, call);
}

async function checkFile(file: string, notes: readonly string[], call: Call): Promise<LogCheck> {
  if (notes.length === 0)
    throw new UserError(
      '--entries needs a checkpoint of the log, too: --checkpoint FILE; `holdfast ledger checkpoint` prints one',
    );
  const check = await startCheck(call.log, notes, () => trustedKey(call));
  await readExport(createReadStream(file), check).catch((cause: unknown) => {
    throw new UserError(`${file} cannot be read`, { cause });
  });
  return check;
}

async function checkLedger(given: readonly string[], call: Call): Promise<LogCheck> {
  const ledger = await (await call.access()).connect();
  const notes = [...given, ...(await keptNotes(call))];
  let refusal: string | undefined;
  try {
    notes.push(await ledger.checkpoint(call.log));
  } catch (error) {
    // A ledger that has halted, or that has lost a log with a checkpoint, is a finding and not a mistake of the caller.
    const status = error instanceof LedgerRefusedError ? error.cause : undefined;
    if (status !== 409 && (status !== 404 || notes.length === 0)) asUserError(error);
    refusal = `the ledger does not sign it: ${messageOf(error)}`;
  }
  const check = await startCheck(call.log, notes, () => trustedKey(call));
  if (refusal !== undefined) check.note(refusal);
  await readLog(ledger, call.log, check);
  return check;
}

/** The checkpoint that is kept outside the database is read directly, so that the ledger can't withhold it. */
async function keptNotes({ log, access, context }: Call): Promise<string[]> {
  try {
    const note = (await (await (await access()).checkpoints())?.load())?.get(log);
    return note === undefined ? [] : [note];
  } catch (error) {
    print(context, `warning: the kept checkpoint is not compared: ${messageOf(error)}`, 'stderr');
    return [];
  }
}

/** Entries that were appended after the latest checkpoint are left out. */
async function readLog(ledger: Ledger, log: string, check: LogCheck): Promise<void> {
  while (check.size < check.signedSize) {
    const page = await ledger.read(log, check.size + 1);
    if (page.length === 0) return;
    check.add(page.slice(0, check.signedSize - check.size));
  }
}

function report(check: LogCheck, { log, options, context }: Call): number {
  const { problems, erased } = check;
  const isWhole = problems.length === 0;
  const size = Math.min(check.size, check.signedSize);
  const unsigned = check.size - size;
  if (options.json === true) printJson(context, { log, size, isWhole, problems, erased, unsigned });
  else if (isWhole) print(context, verdict(log, { size, erased, unsigned }));
  else print(context, [`The log ${log} fails the verification:`, ...problems].join('\n  '));
  return isWhole ? 0 : EXIT_FAILED;
}

function verdict(
  log: string,
  { size, erased, unsigned }: Record<'size' | 'erased' | 'unsigned', number>,
): string {
  const entries = (count: number): string => counted(count, 'entry', 'entries');
  return [
    unsigned === 0
      ? `The log ${log} is whole and unchanged: ${entries(size)}.`
      : `The log ${log} is unchanged up to entry ${size}. Not verified: ${entries(unsigned)} after it, which no checkpoint covers.`,
    ...(erased === 0 ? [] : [`Erased: the payload of ${entries(erased)}.`]),
  ].join('\n');
}

/** Returns the given key or the application's own, and never a key that the ledger reports. */
async function trustedKey({ options, access }: Call): Promise<{ publicKey: string } | { seed: string }> {
  const { publicKey } = options;
  if (publicKey !== undefined)
    return { publicKey: publicKey.includes('+') ? publicKey : await textOf(publicKey) };
  const seed = await (await access()).seed();
  if (seed !== undefined) return { seed };
  throw new UserError(
    'which key has signed the log? Name it with --public-key; `holdfast ledger key` prints it',
  );
}

/** Neither a checkpoint nor a key has a carriage return, so one can only come from the way the file was saved. */
async function textOf(file: string): Promise<string> {
  const content = await readFile(file).catch((cause: unknown) => {
    throw new UserError(`${file} cannot be read`, { cause });
  });
  const text = fileText(content);
  if (text === undefined) throw new UserError(`${file} is neither UTF-8 nor UTF-16 with a byte order mark`);
  return `${text.replaceAll('\r\n', '\n').trimEnd()}\n`;
}
