/** Plans and performs the moves of sessions between instances. */
export { tableAfterHandoff, unownedTable } from '../src/handoff/after-handoff.ts';
export { BATCH_LIMITS, type BatchLimits } from '../src/handoff/batch-size.ts';
export { encodeCompact } from '../src/handoff/compact-table.ts';
export type { HandoffState, Participant } from '../src/handoff/handoff-state.ts';
export { nextChange, type HandoffStep } from '../src/handoff/next-change.ts';
export { requestHandoff, sendTable, type ParticipantState } from '../src/handoff/participant-client.ts';
export {
  fromWireTable,
  isReplicated,
  toWireTable,
  type ReplicatedTable,
} from '../src/handoff/replicated-table.ts';
export { SessionWatch, type PollResult, type PollTarget } from '../src/handoff/session-watch.ts';
export { decodeStored, encodeStored } from '../src/handoff/stored-table.ts';
