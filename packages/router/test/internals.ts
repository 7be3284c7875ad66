/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export type { HandoffChange } from '../src/handoff/next-change.ts';
export { draftOf, tableFromDraft } from '../src/handoff/table-draft.ts';
export { encodeTable, ownerOf } from '../src/owner-table.ts';
export { haproxyConfig } from '../src/router/config/haproxy-config.ts';
export { isRouteMapFile } from '../src/router/config/route-map.ts';
export type { RouterSockets } from '../src/router/config/router-spec.ts';
export { infoField } from '../src/router/runtime/runtime-replies.ts';
export { OWNER_TABLES } from '../src/tables/make-table.ts';
export { steadyTable } from '../src/tables/steady.ts';
