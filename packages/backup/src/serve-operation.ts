/** Serves one operation over stdin and stdout, which is how a command reaches the backup pod. */
import { PassThrough } from 'node:stream';
import { serve } from '@holdfast/base/calls';
import type { Installation } from './installation.ts';
import { OPERATIONS, runOperation, type OperationCalls, type OperationName } from './operations.ts';

/** How often progress is passed on, in ms. */
const PROGRESS_INTERVAL = 250;

/** Kubernetes closes stdin when the client is gone, which interrupts the operation. */
export async function serveOperation(installation: Installation, interrupted: AbortSignal): Promise<void> {
  const gone = new AbortController();
  const signal = AbortSignal.any([gone.signal, interrupted]);
  const method =
    (name: OperationName): OperationCalls[OperationName] =>
    (request, progress, warn) =>
      runOperation(name, request, { installation, progress: throttled(progress), warn, signal });
  const calls = Object.fromEntries(
    Object.keys(OPERATIONS).map((name) => [name, method(name as OperationName)]),
  );
  // The pipe keeps reading after the call, and so notices the end.
  const input = process.stdin.once('end', () => gone.abort()).pipe(new PassThrough({ signal: interrupted }));
  await serve(calls)(input, process.stdout, signal).finally(() => process.stdin.destroy());
}

function throttled(progress: (text: string) => void): (text: string) => void {
  let sentAt = 0;
  return (text) => {
    if (performance.now() - sentAt < PROGRESS_INTERVAL) return;
    sentAt = performance.now();
    progress(text);
  };
}
