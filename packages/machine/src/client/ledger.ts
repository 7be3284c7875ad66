/** Reaches the ledger of an application on this machine, through the records in its state folder. */
import { UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import type { LedgerAccess } from '@holdfast/client';
import { checkpointFolder } from '@holdfast/ledger/checkpoints';
import { Ledger } from '@holdfast/ledger/client';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { ledgerFiles, storedLedgerUrls } from '../platform/ledger/resolve-ledger.ts';
import { LEDGER } from '../platform/processes/process-record.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { notRunning, type AppFolder } from './app-folder.ts';

export function machineLedger({ state }: AppFolder): LedgerAccess {
  const files = ledgerFiles(state);
  return {
    connect: async () => new Ledger({ url: await runningUrl(state) }),
    checkpoints: () => Promise.resolve(checkpointFolder(files.checkpoints)),
    seed: () => readIfThere(files.seed),
  };
}

async function runningUrl(state: StateFolder): Promise<string> {
  await checkStateFolder(state);
  const running = await ownRunningProcesses(state);
  if (running.length === 0) throw await notRunning({ state });
  const ledger = running.find(({ record }) => record.id === LEDGER)?.record;
  const urls = ledger && (await storedLedgerUrls(state, ledger.port));
  if (urls === undefined)
    throw new UserError(
      'no ledger runs here: holdfast.yaml needs `ledger: { store: database }`; then see holdfast status',
    );
  return urls.erase;
}
