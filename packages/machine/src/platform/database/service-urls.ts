/** The database URLs that a service gets. Pure. */
import { defined } from '@holdfast/base';
import {
  databaseNamesOf,
  hasDatabaseAccount,
  otherUrlVariables,
  type App,
  type Service,
} from '@holdfast/spec';

/** They contain passwords, and determine the account. */
export interface ServiceUrls {
  readonly databaseUrl?: string | undefined;
  /** Set if there are replicas. */
  readonly readUrl?: string | undefined;
  /** Those of the service's further databases, by variable. */
  readonly otherUrls?: Readonly<Record<string, string>>;
}

/** @param urlOf returns the URL of one database with the service's account */
export function serviceUrls(
  app: App,
  service: Service,
  urlOf: (database: string) => string,
  readUrlOf?: (database: string) => string,
): ServiceUrls {
  if (!hasDatabaseAccount(service)) return {};
  const [first] = databaseNamesOf(app, service);
  const others = otherUrlVariables(service).map(
    ([variable, database]) => [variable, urlOf(database)] as const,
  );
  return {
    databaseUrl: urlOf(first),
    ...defined({ readUrl: readUrlOf?.(first) }),
    otherUrls: Object.fromEntries(others),
  };
}
