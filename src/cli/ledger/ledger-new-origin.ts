/** `ledger new-origin` lets logs continue from what the database has, after it has named the receipts that this gives up. */
import { OperationError, UserError } from '../../app/failure.ts';
import type { CheckpointStore } from '../../ledger/checkpoint-store.ts';
import { parseCheckpoint } from '../../ledger/checkpoint.ts';
import { lostReceipts, whatChanged, type Divergence } from '../../ledger/divergence.ts';
import { checkpointsOf, ledgerOf } from './ledger-place.ts';
import { print, printJson } from '../output.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

export interface NewOriginOptions extends CommonOptions {
  readonly yes?: boolean;
}

interface Ending {
  readonly log: string;
  /** The last checkpoint under the old origin. */
  readonly checkpoint: string;
  readonly divergence: Divergence | undefined;
}

/** @param named the logs; by default those that were shortened or changed */
export async function ledgerNewOrigin(
  named: readonly string[],
  options: NewOriginOptions,
  context: VerbContext,
): Promise<number> {
  const store = await checkpointsOf(options, context);
  if (store === undefined)
    throw new UserError(
      'this needs the kept checkpoints, which LEDGER_URL does not lead to: add --app or --context',
    );
  const ledger = await ledgerOf(options, context);
  const endings = await endingsOf(named, await ledger.check(), store);
  const say = (text: string): void => print(context, text, options.json === true ? 'stderr' : 'stdout');
  for (const ending of endings) say(describe(ending));
  if (options.yes !== true)
    throw new UserError(
      'nothing was changed. Under a new origin a log has a new public key, and the numbers of lost receipts are used again. To go on, add --yes',
    );
  const removals = endings.map(({ log, checkpoint }) => ({ log, before: checkpoint, after: undefined }));
  if (!(await store.replace(removals)))
    throw new OperationError('a log has grown meanwhile, and nothing was changed; run the command again');
  const remaining = await ledger.check();
  for (const { log } of endings)
    say(`The log ${log} continues under a new origin; \`holdfast ledger key ${log}\` prints its key.`);
  for (const divergence of remaining) say(`The ledger stays halted: ${whatChanged(divergence)}.`);
  if (options.json === true) printJson(context, { logs: endings, remaining });
  return 0;
}

async function endingsOf(
  named: readonly string[],
  diverged: readonly Divergence[],
  store: CheckpointStore,
): Promise<Ending[]> {
  const logs = named.length > 0 ? [...new Set(named)] : diverged.map(({ log }) => log);
  if (logs.length === 0)
    throw new UserError('every log continues its checkpoint. To give one a new origin all the same, name it');
  const notes = await store.load();
  return logs.map((log) => {
    const checkpoint = notes.get(log);
    if (checkpoint === undefined) throw new UserError(`there is no log ${log} with a checkpoint`);
    return { log, checkpoint, divergence: diverged.find((one) => one.log === log) };
  });
}

function describe({ log, checkpoint, divergence }: Ending): string {
  const loss =
    divergence === undefined
      ? `the log ${log} continues its checkpoint, and no receipt is known to be lost`
      : `${whatChanged(divergence)}; ${lostReceipts(divergence)}`;
  return `${parseCheckpoint(checkpoint).origin}: ${loss}. Its last checkpoint:\n\n${checkpoint}`;
}
