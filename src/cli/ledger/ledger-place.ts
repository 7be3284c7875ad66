/** Which ledger a verb is about, and which key has signed its checkpoints. */
import { UserError } from '../../base/errors.ts';
import { checkpointFolder } from '../../ledger/checkpoint-folder.ts';
import type { CheckpointStore } from '../../ledger/checkpoint-store.ts';
import { Ledger } from '../../ledger/client/ledger.ts';
import { readIfThere } from '../../base/files.ts';
import { checkStateFolder } from '../../platform/machine/open-state-folder.ts';
import { ledgerFiles, ledgerUrl } from '../../platform/machine/prepared-ledger.ts';
import { LEDGER } from '../../platform/machine/process-record.ts';
import { survivors } from '../../platform/machine/survivors.ts';
import { notRunning, placeOf } from '../verb-context.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

/** The application's on a cluster, that of LEDGER_URL, as services have it, or the application's on this machine. @throws UserError */
export async function ledgerOf(options: CommonOptions, context: VerbContext): Promise<Ledger> {
  if (options.context !== undefined) {
    const { clusterLedger } = await import('./cluster-ledger.ts');
    return clusterLedger(options, context);
  }
  return new Ledger({ url: givenUrl(options, context) ?? (await machineUrl(options, context)) });
}

/** Where that ledger keeps its checkpoints. Undefined for the ledger of LEDGER_URL, which may run anywhere. */
export async function checkpointsOf(
  options: CommonOptions,
  context: VerbContext,
): Promise<CheckpointStore | undefined> {
  if (options.context !== undefined) {
    const { keptOnCluster } = await import('./cluster-ledger.ts');
    return keptOnCluster(options, context);
  }
  if (givenUrl(options, context) !== undefined) return undefined;
  return checkpointFolder(ledgerFiles((await placeOf(options, context)).state).checkpoints);
}

function givenUrl({ app }: CommonOptions, { env }: VerbContext): string | undefined {
  return app === undefined && env['LEDGER_URL'] !== '' ? env['LEDGER_URL'] : undefined;
}

async function machineUrl(options: CommonOptions, context: VerbContext): Promise<string> {
  const place = await placeOf(options, context);
  await checkStateFolder(place.state);
  const running = await survivors(place.state);
  if (running.length === 0) throw await notRunning(place);
  const ledger = running.find(({ record }) => record.id === LEDGER)?.record;
  const token = await readIfThere(ledgerFiles(place.state).token);
  if (ledger === undefined || token === undefined)
    throw new UserError(
      'no ledger runs here: holdfast.yaml needs `ledger: { store: database }`; then see holdfast status',
    );
  return ledgerUrl(ledger.port, token);
}

/** What the application signs with, as the machine or the cluster keeps it, and never as the log tells. */
export async function seedOf(options: CommonOptions, context: VerbContext): Promise<string | undefined> {
  if (options.context !== undefined) {
    const { clusterSeed } = await import('./cluster-ledger.ts');
    return clusterSeed(options, context);
  }
  const { state } = await placeOf(options, context);
  return readIfThere(ledgerFiles(state).seed);
}
