/** `ledger verify`: checks a whole log, by its entries and the public key alone. */
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { UserError } from '../../app/failure.ts';
import { counted } from '../../app/words.ts';
import { openCheckpoint, parseCheckpoint, signingKey, verifierKey } from '../../ledger/checkpoint.ts';
import type { Ledger } from '../../ledger/client/ledger.ts';
import type { Entry } from '../../ledger/entry.ts';
import { LogCheck } from '../../ledger/log-check.ts';
import { asUserError } from './ledger.ts';
import { ledgerOf, seedOf } from './ledger-place.ts';
import { EXIT_FAILED, print, printJson } from '../output.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

export interface LedgerVerifyOptions extends CommonOptions {
  readonly publicKey?: string;
  readonly checkpoint?: readonly string[];
  readonly entries?: string;
}

/** @returns 0 when the log is whole and unchanged, 1 when it is not */
export async function ledgerVerify(
  log: string,
  options: LedgerVerifyOptions,
  context: VerbContext,
): Promise<number> {
  const { entries, checkpoint: files = [] } = options;
  const kept = await Promise.all(files.map((file) => textOf(file)));
  if (entries !== undefined && kept.length === 0)
    throw new UserError('--entries needs the checkpoint of the log, too: --checkpoint FILE');
  const ledger = entries === undefined ? await ledgerOf(options, context) : undefined;
  const latest = ledger === undefined ? [] : [await ledger.checkpoint(log).catch(asUserError)];
  const notes = [...kept, ...latest];
  const verifier = await verifierFor(notes[0] ?? '', log, { options, context });
  const checkpoints = notes.map((note) => openCheckpoint(note, verifier));
  const check = new LogCheck(checkpoints);
  const size = Math.max(...checkpoints.map((checkpoint) => checkpoint.size));
  for await (const page of pages(log, ledger, entries)) {
    check.add(page.slice(0, size - check.size));
    if (check.size >= size) break;
  }
  check.finish();
  return report(log, check, { options, context });
}

interface Call {
  readonly options: LedgerVerifyOptions;
  readonly context: VerbContext;
}

function report(log: string, { problems, size }: LogCheck, { options, context }: Call): number {
  const isWhole = problems.length === 0;
  if (options.json === true) printJson(context, { log, size, isWhole, problems });
  else if (isWhole)
    print(context, `The log ${log} is whole and unchanged: ${counted(size, 'entry', 'entries')}.`);
  else print(context, [`The log ${log} is not what was signed:`, ...problems].join('\n  '));
  return isWhole ? 0 : EXIT_FAILED;
}

async function* pages(log: string, ledger: Ledger | undefined, file = ''): AsyncGenerator<Entry[]> {
  if (ledger === undefined) {
    for await (const line of createInterface({ input: createReadStream(file) }))
      yield [JSON.parse(line) as Entry];
    return;
  }
  for (let from = 1; ;) {
    const page = await ledger.read(log, from);
    if (page.length === 0) return;
    yield page;
    from += page.length;
  }
}

/** The key that is named, or the application's own: never one that the log itself tells. */
async function verifierFor(note: string, log: string, { options, context }: Call): Promise<string> {
  const { publicKey } = options;
  if (publicKey !== undefined) return publicKey.includes('+') ? publicKey : textOf(publicKey);
  const seed = await seedOf(options, context);
  const { origin } = parseCheckpoint(note);
  if (seed === undefined || !origin.endsWith(`/${log}`))
    throw new UserError(
      'which key has signed the log? Name it with --public-key; `holdfast ledger key` prints it',
    );
  return verifierKey(origin, signingKey(seed));
}

async function textOf(file: string): Promise<string> {
  return readFile(file, 'utf8').catch((cause: unknown) => {
    throw new UserError(`${file} cannot be read`, { cause });
  });
}
