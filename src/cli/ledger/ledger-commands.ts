/** Defines the `holdfast ledger` commands. */
import { InvalidArgumentError, type Command } from 'commander';
import type { LedgerAppendOptions, LedgerProveOptions, LedgerTailOptions } from './ledger.ts';
import type { NewOriginOptions } from './ledger-new-origin.ts';
import type { LedgerVerifyOptions } from './ledger-verify.ts';
import type { AddVerb, CommonOptions } from '../verb.ts';

const LOG = 'the name of the log';
const ENTRY = 'the number of the entry';

/** `onCluster` adds `--context` and `--namespace` to a command. */
export function addLedger(ledger: Command, addVerb: AddVerb, onCluster: (command: Command) => Command): void {
  const add: AddVerb = (...verb) => onCluster(addVerb(...verb));
  add<LedgerAppendOptions>(
    'append',
    'append what comes on standard input to a log, and print the receipt',
    async (c, o, [log = '']) => (await import('./ledger.ts')).ledgerAppend(log, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .requiredOption('--key <key>', 'names the entry for ever: the same key gives the same receipt');
  add<LedgerTailOptions>(
    'tail',
    'print the entries of a log, one a line',
    async (c, o, [log = '']) => (await import('./ledger.ts')).ledgerTail(log, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .option('--from <number>', 'begin with this entry (default: with the last 10)', entryNumber)
    .option('-f, --follow', 'go on with what is appended from now on');
  add<LedgerProveOptions>(
    'prove',
    'print the proof that an entry is in its log',
    async (c, o, [log = '', seq = '']) => (await import('./ledger.ts')).ledgerProve(log, seq, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .argument('<entry>', ENTRY)
    .option('--size <number>', 'the proof is about the log with so many entries (default: all)', entryNumber);
  add<LedgerProveOptions>(
    'checkpoint',
    'print the signed size and root of a log, for a witness or for `ledger verify`',
    async (c, o, [log = '']) => (await import('./ledger.ts')).ledgerCheckpoint(log, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .option('--size <number>', 'sign the log with so many entries (default: all)', entryNumber);
  add<LedgerVerifyOptions>(
    'verify',
    'check a whole log by its entries and the public key; exits 1 when it is not what was signed',
    async (c, o, [log = '']) => (await import('./ledger-verify.ts')).ledgerVerify(log, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .option(
      '--public-key <key>',
      "what `ledger key` has printed, or a file with it (default: the application's own)",
    )
    .option('--checkpoint <file...>', 'the log must go on from these checkpoints, too')
    .option('--entries <file>', 'the entries as `ledger tail --from 1 --json` has printed them');
  add<CommonOptions>(
    'key',
    'print the public key by which a log is checked',
    async (c, o, [log = '']) => (await import('./ledger.ts')).ledgerKey(log, o, c),
    ledger,
  ).argument('<log>', LOG);
  add<CommonOptions>(
    'erase',
    'erase the payload of an entry; its number and every proof stay',
    async (c, o, [log = '', seq = '']) => (await import('./ledger.ts')).ledgerErase(log, seq, o, c),
    ledger,
  )
    .argument('<log>', LOG)
    .argument('<entry>', ENTRY);
  add<NewOriginOptions>(
    'new-origin',
    'name the lost receipts of logs that were shortened or changed, and let the logs continue under a new origin',
    async (c, o, logs) => (await import('./ledger-new-origin.ts')).ledgerNewOrigin(logs, o, c),
    ledger,
  )
    .argument('[logs...]', 'the names of the logs (default: those that were shortened or changed)')
    .option('--yes', 'give up those receipts; without it nothing is changed');
  addVerb<CommonOptions>(
    'serve',
    'run a process of the ledger; holdfast up starts it',
    async (c, o) => (await import('./ledger-serve.ts')).ledgerServe(o, c),
    ledger,
  );
}

function entryNumber(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError('a whole number from 1 on is expected');
  return Number(text);
}
