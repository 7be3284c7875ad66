/**
 * Rewrites `KILL`. A client knows the id of its first connection, which the next server may have given to somebody else. And a hard
 * kill ends the wait for the standby, after which MariaDB acknowledges a write that only the primary has. A soft one does not, but
 * still cancels queries and lock waits. Pure.
 */
import { masked } from './state/mask.ts';

const KILL =
  /\bkill\b(?<=(?:^|;|\b(?:begin|atomic|then|else|do|for))\s*kill)(?:\s+(?:hard|soft)\b)?(?:\s+(connection|query)\b)?(?:\s*(\d+|\?)(?=\s*(?:;|$)))?/gi;

export interface Kill {
  readonly scope: 'QUERY' | 'CONNECTION';
  /** `parameter` in a prepared statement. */
  readonly id: number | 'parameter';
}

/** Returns the kill of one connection's id, if the command is nothing else. */
export function parseKill(sql: string, hasEscapes: boolean): Kill | undefined {
  const code = masked(sql, hasEscapes).replace(/;\s*$/, '').trim();
  const [[whole, scope, id] = []] = code.matchAll(KILL);
  if (whole !== code || id === undefined) return undefined;
  return {
    scope: scope?.toUpperCase() === 'QUERY' ? 'QUERY' : 'CONNECTION',
    id: id === '?' ? 'parameter' : Number(id),
  };
}

export function killSql({ scope }: Pick<Kill, 'scope'>, id: number): string {
  return `KILL SOFT ${scope} ${id}`;
}

/** Makes every kill in a command soft, and translates the ids that are plain numbers. */
export function softened(sql: string, hasEscapes: boolean, translate: (id: number) => number): string {
  let result = '';
  let at = 0;
  for (const { 0: found, 1: scope = '', 2: id = '', index } of masked(sql, hasEscapes).matchAll(KILL)) {
    result += `${sql.slice(at, index)}KILL SOFT ${scope} ${/\d/.test(id) ? translate(Number(id)) : id}`;
    at = index + found.length;
  }
  return result + sql.slice(at);
}
