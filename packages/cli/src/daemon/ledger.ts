/** `holdfast ledger serve` runs a ledger process, on a machine or in a pod. */
import { UserError } from '../../../base/src/errors.ts';
import { createLogger } from '../../../base/src/log.ts';
import { checkpointFolder } from '../../../ledger/src/checkpoint-folder.ts';
import type { CheckpointStore } from '../../../ledger/src/checkpoint-store.ts';
import { ledgerSettings } from '../../../ledger/src/service/ledger-settings.ts';
import { runLedger } from '../../../ledger/src/service/run-ledger.ts';
import type { DaemonContext } from '../../../base/src/daemon-context.ts';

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
    const { podCheckpoints } = await import('../../../kubernetes/src/platform/ledger-checkpoints.ts');
    return podCheckpoints(env, map);
  }
  if (folder !== undefined) return checkpointFolder(folder);
  throw new UserError('HOLDFAST_LEDGER_CHECKPOINTS is missing: the folder where checkpoints are kept');
}
