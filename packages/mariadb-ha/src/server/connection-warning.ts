/** Says who uses up a server's connections or prepared statements. The texts hold no count, so they stay the same while it varies. Pure. */
import { shareInUse, type LimitUse } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { ConnectionUse } from '@holdfast/mariadb';
import { isMigratorUser, serviceOf } from '@holdfast/mariadb/accounts';
import type { ServerLimits } from '../accounts/account-limits.ts';

const RAISE = 'or raise database.settings.max_connections';
export const IS_FULL: string = `it has reached max_connections, so new clients get error 1040: reduce the connection pool of each service, ${RAISE}`;

/** The SQL proxy refuses a service that holds half of the prepared statements, so the status warns from this percentage on. */
const PREPARED_NEARLY = 45;

/** Returns the number of connections below which no service can be near its limit. */
export function countByUserFrom(limits: ServerLimits['limits'] = {}): number {
  const ofServices = Object.values(limits).filter(({ services }) => services.length > 0);
  return Math.min(...ofServices.map(({ connections }) => connections)) / 2;
}

export function connectionWarning(
  use: ConnectionUse | undefined,
  limits: ServerLimits['limits'] = {},
): string | undefined {
  const warnings = [use && crowdedWarning(use, limits), use?.prepared && preparedWarning(use.prepared)];
  return warnings.filter((one) => one !== undefined).join('; ') || undefined;
}

function preparedWarning(use: LimitUse): string | undefined {
  const share = shareInUse(use, PREPARED_NEARLY);
  if (share === undefined) return undefined;
  const effect =
    share === 'all'
      ? 'so every client gets error 1461'
      : 'and a service gets error 1461 at half of them or earlier';
  return (
    `${share} ${use.most} allowed prepared statements are in use, ${effect}: ` +
    "close them after use, reduce the driver's statement cache, or raise database.settings.max_prepared_stmt_count"
  );
}

function crowdedWarning(use: ConnectionUse, limits: NonNullable<ServerLimits['limits']>): string | undefined {
  const crowded = Object.entries(limits).flatMap(([user, { connections, services }]) => {
    const share = shareInUse({ used: use.byUser?.[user] ?? 0, most: connections });
    if (share === undefined || services.length === 0) return [];
    const who = `${listed(services.map(serviceOf))} ${services.length === 1 ? 'uses' : 'use'}`;
    const also = isMigratorUser(user) ? ', also those of migrations, the ledger and `database shell`' : '';
    const effect = share === 'all' ? `, so further ones get error 1226${also}` : '';
    return [`${who} ${share} ${connections} allowed connections${effect}`];
  });
  if (crowded.length > 0)
    return `${crowded.join('; ')}: look for a leak, reduce the connection pool, ${RAISE}`;
  const share = shareInUse(use);
  if (share === 'all') return IS_FULL;
  return (
    share &&
    `${share} max_connections (${use.most}) are in use: reduce the connection pool of each service, ${RAISE}`
  );
}
