/** Warns of the router's limits that traffic has reached or nearly reached. Pure. */
import { shareInUse, type LimitUse } from '@holdfast/base';

/** Visitors alone keep a table below this percentage, because they are dropped. */
const TABLE_NEARLY_FULL = 90;

export function limitWarnings(
  connections: LimitUse,
  tables: readonly { readonly name: string; readonly size: number; readonly used: number }[],
): string[] {
  const warnings = tables.map(({ name, size, used }) =>
    // Entries expire all the time, so a table that overflows is rarely seen without any room.
    warning(shareInUse({ used: used + Math.floor(size / 200), most: size }, TABLE_NEARLY_FULL), {
      limit: `the ${size} entries in the stick table of ${name}`,
      effect: 'the longest-idle users lose their sticky sessions',
      advice: 'shorten "idle"',
    }),
  );
  const ofConnections = warning(shareInUse(connections), {
    limit: `its ${connections.most} connections (maxconn)`,
    effect: 'new clients get no response',
    advice: 'raise the limit on open files, or add routers',
  });
  return [ofConnections, ...warnings].filter((one) => one !== undefined);
}

function warning(
  share: string | undefined,
  { limit, effect, advice }: Record<'limit' | 'effect' | 'advice', string>,
): string | undefined {
  return (
    share &&
    `${share} ${limit} are in use, ${share === 'all' ? 'so' : 'and at the limit'} ${effect}: ${advice}`
  );
}
