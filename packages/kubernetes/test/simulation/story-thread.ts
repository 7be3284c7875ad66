/** A worker thread that runs its share of the fault sequences. */
import { parentPort, workerData } from 'node:worker_threads';
import { tell, type Stories } from './stories.ts';

// oxlint-disable-next-line require-post-message-target-origin -- a thread's port has no origin
parentPort?.postMessage(await tell(workerData as Stories));
