/** Lets the ledger go on after a restore. A log that has lost entries gets a new origin, because its numbers are used again. */
import { OperationError, pollUntil } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { lostReceipts, parseCheckpoint } from '@holdfast/ledger/checkpoints';
import type { LedgerAccess } from '../app-client.ts';

export interface LostReceipts {
  readonly log: string;
  /** Which receipts are no longer valid, as a clause. */
  readonly lost: string;
  /** The last checkpoint under the old origin, if it is known. */
  readonly checkpoint?: string | undefined;
}

/** The ledger has to reconnect to the database first. All values are in ms. */
const RECONNECT = { interval: 250, timeout: 90_000 };

export async function continueLedger(access: LedgerAccess, signal: AbortSignal): Promise<LostReceipts[]> {
  const ended = new Map<string, LostReceipts>();
  let failure: unknown;
  const attempt = async (): Promise<boolean> => {
    const [store, ledger] = await Promise.all([access.checkpoints(), access.connect()]);
    const diverged = await ledger.check();
    const notes = await store?.load();
    for (const divergence of diverged.filter(({ isDamaged }) => !isDamaged)) {
      const { log } = divergence;
      const checkpoint = notes?.get(divergence.log);
      if (!ended.has(log)) ended.set(log, { log, lost: lostReceipts(divergence), checkpoint });
      await store?.replace([{ log, before: checkpoint, after: undefined }]);
    }
    return diverged.length === 0;
  };
  const isDone = (): Promise<boolean | undefined> =>
    attempt().catch((error: unknown) => {
      failure = error;
      return undefined;
    });
  if (await pollUntil(isDone, { ...RECONNECT, signal })) return [...ended.values()];
  throw new OperationError('it has not continued', { cause: failure });
}

/**
 * The former installation may have signed more than its backup knows, so every log gets a new origin.
 * @param sizes the size of each restored log
 */
export function lostSinceCheckpoints(
  checkpoints: Readonly<Record<string, string>>,
  sizes: Readonly<Record<string, number>>,
  time: number,
): LostReceipts[] {
  return [...new Set([...Object.keys(sizes), ...Object.keys(checkpoints)])].toSorted().map((log) => {
    const has = sizes[log] ?? 0;
    const checkpoint = checkpoints[log];
    const had = checkpoint === undefined ? 0 : parseCheckpoint(checkpoint).size;
    const known =
      had > has ? lostReceipts({ log, had, has, isDamaged: false, time: timeText(time) }) : undefined;
    return { log, checkpoint, lost: known ?? `any receipt after number ${has} is lost` };
  });
}
