/**
 * `holdfast ledger new-origin` lets logs continue from what the database has now. It first names the receipts that this
 * gives up.
 */
import { OperationError, UserError } from '@holdfast/base';
import type { LedgerAccess } from '@holdfast/client';
import { connectLedger } from '../operations/connect-ledger.ts';
import {
  lostReceipts,
  parseCheckpoint,
  REPAIR_ADVICE,
  whatChanged,
  type CheckpointStore,
  type Divergence,
} from '@holdfast/ledger/checkpoints';
import type { Ledger } from '@holdfast/ledger/client';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { asUserError } from './ledger.ts';

export interface NewOriginOptions extends CommonOptions {
  readonly yes?: boolean;
}

interface EndedLog {
  readonly log: string;
  /** The last checkpoint under the old origin. */
  readonly checkpoint: string;
  readonly divergence: Divergence | undefined;
}

/** @param named the logs; the default is those that were truncated or changed */
export async function ledgerNewOrigin(
  named: readonly string[],
  options: NewOriginOptions,
  context: CommandContext,
): Promise<number> {
  const access = await connectLedger(targetOf(options, context));
  const store = await access.checkpoints();
  if (store === undefined)
    throw new UserError(
      'this needs the kept checkpoints, which LEDGER_URL does not lead to: add --app or --context',
    );
  const ledger = await runningLedger(named, access);
  const check = async (): Promise<Divergence[]> => (await ledger?.check().catch(asUserError)) ?? [];
  const endings = await logsToEnd(named, await check(), store);
  const say = (text: string): void => print(context, text, options.json === true ? 'stderr' : 'stdout');
  for (const ending of endings) say(describe(ending));
  if (options.yes !== true)
    throw new UserError(
      'nothing was changed. Under a new origin a log has a new public key, and the numbers of lost receipts are used again. To go on, add --yes',
    );
  await removeCheckpoints(endings, store);
  const remaining = await check();
  await requireNewOrigins(endings, store);
  for (const { log } of endings)
    say(`The log ${log} continues under a new origin; \`holdfast ledger key ${log}\` prints its key.`);
  for (const divergence of remaining) say(`The ledger stays halted: ${whatChanged(divergence)}.`);
  if (options.json === true) printJson(context, { logs: endings, remaining });
  return 0;
}

/** After a snapshot was restored, logs are named before `up`, which would already append under their old origins. */
async function runningLedger(named: readonly string[], access: LedgerAccess): Promise<Ledger | undefined> {
  return access.connect().catch((error: unknown) => {
    if (named.length > 0 && error instanceof UserError) return undefined;
    throw error;
  });
}

async function removeCheckpoints(endings: readonly EndedLog[], store: CheckpointStore): Promise<void> {
  const removals = endings.map(({ log, checkpoint }) => ({ log, before: checkpoint, after: undefined }));
  if (!(await store.replace(removals)))
    throw new OperationError('a log has grown meanwhile, and nothing was changed; run the command again');
}

/** A folder has no lock, so the ledger may have saved a checkpoint just as it was removed. */
async function requireNewOrigins(endings: readonly EndedLog[], store: CheckpointStore): Promise<void> {
  const notes = await store.load();
  const kept = endings.find(({ log, checkpoint }) =>
    notes.get(log)?.startsWith(`${parseCheckpoint(checkpoint).origin}\n`),
  );
  if (kept !== undefined)
    throw new OperationError(
      `the log ${kept.log} has grown meanwhile and kept its origin; run the command again for it`,
    );
}

async function logsToEnd(
  named: readonly string[],
  diverged: readonly Divergence[],
  store: CheckpointStore,
): Promise<EndedLog[]> {
  const logs = named.length > 0 ? [...new Set(named)] : diverged.map(({ log }) => log);
  if (logs.length === 0)
    throw new UserError('every log continues its checkpoint. To give one a new origin all the same, name it');
  const notes = await store.load();
  return logs.map((log) => {
    const checkpoint = notes.get(log);
    const divergence = diverged.find((one) => one.log === log);
    if (divergence?.isDamaged === true)
      throw new UserError(`${whatChanged(divergence)}. Nothing was changed; first ${REPAIR_ADVICE}`);
    if (checkpoint === undefined) throw new UserError(`there is no log ${log} with a checkpoint`);
    return { log, checkpoint, divergence };
  });
}

function describe({ log, checkpoint, divergence }: EndedLog): string {
  const loss =
    divergence === undefined
      ? `the log ${log} continues its checkpoint, and no receipt is known to be lost`
      : `${whatChanged(divergence)}; ${lostReceipts(divergence)}`;
  return `${parseCheckpoint(checkpoint).origin}: ${loss}. Its last checkpoint:\n\n${checkpoint}`;
}
