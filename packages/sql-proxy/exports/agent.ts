/** What a database agent provides to the proxies: routing updates, and stored routines. */
export { proxyRoutinesSql } from '../src/moving/routines.ts';
export { provenAccount, remoteUpdates, serveUpdates } from '../src/routing/remote-updates.ts';
export {
  UPDATES_PATH,
  type Access,
  type AgentAddress,
  type Offer,
  type Role,
} from '../src/routing/routing-update.ts';
export { singleServerFeed, UpdateFeed, type ClientDrain } from '../src/routing/update-feed.ts';
