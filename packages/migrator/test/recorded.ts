/** Records an application's statements, as `migrate record` does. */

import { recordStatements, type StatementRecord } from '../src/record/record-statements.ts';

/** Records for as long as `work` runs. `url` must be an administrator's. */
export async function recordedDuring(url: string, work: () => Promise<void>): Promise<StatementRecord> {
  const stop = new AbortController();
  const began = Promise.withResolvers<undefined>();
  const recording = recordStatements({
    url,
    durationMs: 600_000,
    signal: stop.signal,
    progress: ({ kind }) => {
      if (kind === 'recording') began.resolve(undefined);
    },
  });
  await Promise.race([began.promise, recording]);
  await work().finally(() => {
    stop.abort();
  });
  return recording;
}
