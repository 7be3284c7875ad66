/** What a service may do with the application's database and ledger. Pure. */
import type { App, Service } from './model.ts';

export type LedgerAccessLevel = NonNullable<Service['ledgerAccess']>;

/** A migration command borrows any service's environment, with `changesSchema` added. */
export function hasDatabaseAccount({ databaseAccount, changesSchema }: Service): boolean {
  return databaseAccount !== false || changesSchema === true;
}

export function servicesWithAccount({ services }: Pick<App, 'services'>): Service[] {
  return services.filter(hasDatabaseAccount);
}

/** The default of `database.primaryWait`, in ms. */
export const PRIMARY_WAIT = 30_000;

/** The default of `database.hostPort`. */
export const USUAL_DATABASE_PORT = 3306;

/** The ports of the SQL proxy in a pod, which it shares with the service. They are below the range of outgoing connections. */
export const SQL_PROXY_PORTS = { proxyWrites: 23_306, proxyReads: 23_308, proxyMetrics: 23_380 } as const;

/** The ports of the drain sidecar and of the handoff protocol, which share a stateful pod's address. */
export const STATEFUL_PORTS = { drain: 23_390, sessions: 7071 } as const;

/** Returns whether a service reaches the database through the SQL proxy. */
export function hasSqlProxy({ database }: Pick<App, 'database'>, service: Service): boolean {
  const isManaged = database !== undefined && database.topology !== 'external';
  return isManaged && hasDatabaseAccount(service) && service.databaseProxy !== false;
}

/** Without the SQL proxy nothing waits for a replica, so `DATABASE_READ_URL` then leads to one only if reads may be stale. */
export function allowsStaleReads({ database }: Pick<App, 'database'>): boolean {
  return database !== undefined && database.topology !== 'external' && database.staleReads === true;
}

/**
 * Returns a variable for a service whose `DATABASE_READ_URL` changes with `database.staleReads`. The URL is not part of the revision
 * hash, so this is what replaces its instances.
 */
export function staleReadsVariable(app: Pick<App, 'database'>, service: Service): Record<string, string> {
  const isAffected = allowsStaleReads(app) && hasDatabaseAccount(service) && !hasSqlProxy(app, service);
  return isAffected ? { HOLDFAST_STALE_READS: 'on' } : {};
}

/** The ledger is the database's data too, so a service without an account has to ask for it. */
export function ledgerAccessOf({ ledgerAccess, databaseAccount }: Service): LedgerAccessLevel {
  return ledgerAccess ?? (databaseAccount === false ? 'none' : 'append');
}
