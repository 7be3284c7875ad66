/** Stores signed checkpoints, and checks a log against them. */
export { checkpointFolder } from '../src/checkpoint-folder.ts';
export { replaceAll, type CheckpointChange, type CheckpointStore } from '../src/checkpoint-store.ts';
export { parseCheckpoint } from '../src/checkpoint.ts';
export { lostReceipts, REPAIR_ADVICE, whatChanged } from '../src/divergence.ts';
export type { Divergence } from '../src/client/divergence.ts';
export { readExport } from '../src/exported-log.ts';
export { LogCheck } from '../src/log-check.ts';
export { startCheck } from '../src/start-check.ts';
