/** Defines the `holdfast ledger` commands. */
import { InvalidArgumentError } from 'commander';
import type { AddCommand, CommonOptions } from '../command.ts';
import type { NewOriginOptions } from '../ledger/ledger-new-origin.ts';
import type { LedgerVerifyOptions } from '../ledger/ledger-verify.ts';
import type { LedgerAppendOptions, LedgerProveOptions, LedgerTailOptions } from '../ledger/ledger.ts';
import { onCluster } from './define.ts';

const LOG = 'the name of the log';
const ENTRY = 'the number of the entry';

export function addLedger(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition));
  add<LedgerAppendOptions>(
    'append',
    'append standard input to a log, and print the receipt',
    async (c, o, [log = '']) => (await import('../ledger/ledger.ts')).ledgerAppend(log, o, c),
  )
    .argument('<log>', LOG)
    .requiredOption('--key <key>', 'the idempotency key: appending it again returns the same receipt');
  add<LedgerTailOptions>('tail', 'print the entries of a log, one per line', async (c, o, [log = '']) =>
    (await import('../ledger/ledger.ts')).ledgerTail(log, o, c),
  )
    .argument('<log>', LOG)
    .option('--from <number>', 'start at this entry (default: the last 10 entries)', entryNumber)
    .option('-f, --follow', 'keep printing new entries');
  add<LedgerProveOptions>(
    'prove',
    'print the inclusion proof of an entry',
    async (c, o, [log = '', seq = '']) => (await import('../ledger/ledger.ts')).ledgerProve(log, seq, o, c),
  )
    .argument('<log>', LOG)
    .argument('<entry>', ENTRY)
    .option('--size <number>', 'prove against the log at this size (default: its current size)', entryNumber);
  add<LedgerProveOptions>(
    'checkpoint',
    'print the signed size and root of a log, for a witness or for `ledger verify`',
    async (c, o, [log = '']) => (await import('../ledger/ledger.ts')).ledgerCheckpoint(log, o, c),
  )
    .argument('<log>', LOG)
    .option('--size <number>', 'sign the log at this size (default: its current size)', entryNumber);
  add<LedgerVerifyOptions>(
    'verify',
    'verify a whole log against its signed checkpoints; exits 1 on a mismatch',
    async (c, o, [log = '']) => (await import('../ledger/ledger-verify.ts')).ledgerVerify(log, o, c),
  )
    .argument('<log>', LOG)
    .option(
      '--public-key <key>',
      "the output of `ledger key`, or a file with it (default: the application's own)",
    )
    .option('--checkpoint <file...>', 'further checkpoints that the log must extend')
    .option('--entries <file>', 'verify this export from `ledger tail --from 1 --json` instead');
  add<CommonOptions>('key', 'print the public key that verifies a log', async (c, o, [log = '']) =>
    (await import('../ledger/ledger.ts')).ledgerKey(log, o, c),
  ).argument('<log>', LOG);
  add<CommonOptions>(
    'erase',
    'erase the payload of an entry; its number and all proofs stay valid',
    async (c, o, [log = '', seq = '']) => (await import('../ledger/ledger.ts')).ledgerErase(log, seq, o, c),
  )
    .argument('<log>', LOG)
    .argument('<entry>', ENTRY);
  add<NewOriginOptions>(
    'new-origin',
    'name the lost receipts of logs that were shortened or changed, and let the logs continue under a new origin',
    async (c, o, logs) => (await import('../ledger/ledger-new-origin.ts')).ledgerNewOrigin(logs, o, c),
  )
    .argument('[logs...]', 'the names of the logs (default: those that were shortened or changed)')
    .option('--yes', 'give up those receipts; without it nothing is changed');
  addCommand(
    'serve',
    'run a ledger process; the controller starts it',
    async (c) => (await import('../daemon/ledger.ts')).ledgerServe(c),
    { hidden: true },
  );
}

function entryNumber(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError('a positive whole number is expected');
  return Number(text);
}
