/** `holdfast ledger serve` runs a ledger process, on a machine or in a pod. */
import { createLogger, UserError, type DaemonContext } from '@holdfast/base';
import { checkpointFolder, type CheckpointStore } from '@holdfast/ledger/checkpoints';
import { ledgerSettings, runLedger } from '@holdfast/ledger/service';

/** Runs until it is signalled. */
export async function ledgerServe(context: DaemonContext): Promise<number> {
  const log = createLogger(context)();
  const settings = ledgerSettings(context.env);
  await runLedger(settings, await checkpointsIn(context), log, context.interrupted);
  return 0;
}

/** Checkpoints are stored in a folder on a machine, and in a ConfigMap on a cluster. */
async function checkpointsIn({ env }: DaemonContext): Promise<CheckpointStore> {
  const { HOLDFAST_LEDGER_CHECKPOINTS: folder, HOLDFAST_LEDGER_CONFIG_MAP: map } = env;
  if (map !== undefined) {
    const { podCheckpoints } = await import('../lazy/pod-checkpoints.ts');
    return podCheckpoints(env, map);
  }
  if (folder !== undefined) return checkpointFolder(folder);
  throw new UserError('HOLDFAST_LEDGER_CHECKPOINTS is missing: the folder where checkpoints are kept');
}
