/** Routing keys, slots and the owner table, on which routers and instances must agree. */
export { findRequest, isFound } from '../src/protocol/find-session.ts';
export type { HandoffTable, Member } from '../src/protocol/handoff-table.ts';
export { ADDRESS_KEY, type SessionOptions, type UserKey } from '../src/protocol/options.ts';
export { PREVIEW_MARK } from '../src/protocol/preview.ts';
export { parseKeySource } from '../src/protocol/request-key.ts';
export { sendMessage, type ProtocolResponse } from '../src/protocol/send-message.ts';
export { sessionVariables } from '../src/protocol/session-variables.ts';
export { CLIENT_GROUPS, slotOf, SLOTS, slotsOfShare } from '../src/protocol/slot.ts';
export { applyChanges } from '../src/protocol/table-changes.ts';
export { isAboutEpoch, TableEncodings } from '../src/protocol/table-encodings.ts';
export {
  decodeHandoffTable,
  encodeHandoffTable,
  type EncodedHandoffTable,
} from '../src/protocol/table-form.ts';
export { keyPattern, namePattern, UNQUOTE } from '../src/protocol/user-key.ts';
export { xxh32 } from '../src/protocol/xxh32.ts';
