import { sleep } from '@holdfast/base';
import type { Work } from '../restore/work.ts';
import { backupProcess } from './control.ts';

const PROGRESS_POLL_MS = 1_000;

/** Shows the backup process's progress until it has responded, except in the first `quietMs`. */
export function withProgress<Result>(response: Promise<Result>, work: Work, quietMs = 0): Promise<Result> {
  const over = new AbortController();
  const showProgress = async (): Promise<void> => {
    if (quietMs > 0) await sleep(quietMs, over.signal);
    for (; !over.signal.aborted; await sleep(PROGRESS_POLL_MS, over.signal))
      work.progress((await backupProcess(work).status()).progress ?? 'waiting for the archive');
  };
  showProgress().catch(() => undefined);
  return response.finally(() => over.abort());
}
