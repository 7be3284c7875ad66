/**
 * A stick table through which routers tell each other which instances have had their users released at the end of the
 * drain time. The sidecar that requests the release may not know every router, and a router that starts later was never
 * asked. HAProxy's peers protocol syncs this table along with the sticky sessions.
 */
import { PEERS } from './haproxy-backend.ts';

/** The backend that holds the table. No service can have this name. */
export const RELEASED_TABLE = 'holdfast_released';
/** The lifetime of an entry. By then the instance has exited and its endpoint is gone. */
const ENTRY_LIFETIME = '60s';
const INSTANCES = '10k';

/** Returns the section for a router that has peers. */
export function releasedSection(): string[] {
  const table = `stick-table type integer size ${INSTANCES} expire ${ENTRY_LIFETIME} store gpt0 peers ${PEERS}`;
  return [`backend ${RELEASED_TABLE}`, `  ${table}`, ''];
}

/**
 * Returns the command that announces an instance's release.
 * @param id its server id, which is the same on every router
 */
export function releasedCommand(id: number): string {
  return `set table ${RELEASED_TABLE} key ${id} data.gpt0 1`;
}

/** Parses the server ids from the output of `show table`. */
export function releasedIds(reply: string): Set<number> {
  return new Set([...reply.matchAll(/\bkey=(\d+) /g)].map((match) => Number(match[1])));
}
