/** The environment of a service. Its instances, `holdfast run` and the command of `migrations.run` all get it from here. */
import { getsDatabaseParts } from '../../../app/database-variables.ts';
import { defined } from '../../../base/defined.ts';
import { inUrl } from '../../../base/host-and-port.ts';
import type { App, Service } from '../../../app/model.ts';
import { parseConnectionUrl } from '../../../database/connection-url.ts';
import { sessionVariables } from '../../../protocol/session-variables.ts';
import { baseEnvironment, resolveEnvironment, type MachineContext } from './environment.ts';
import { sessionTokenFile } from '../routing/session-token.ts';
import type { StateFolder } from '../state/state-folder.ts';

/** The addresses of the other components. The URLs contain secrets, and the database URLs determine the account. */
export interface Endpoints {
  readonly routerPort: number;
  readonly databaseUrl: string | undefined;
  readonly readUrl: string | undefined;
  readonly ledgerUrl: string | undefined;
}

export interface ServiceEnvironment {
  /** Everything except what differs between processes: `INSTANCE`, `HOST` and the ports. */
  readonly all: Readonly<Record<string, string>>;
  /** The variables whose change replaces the instances. */
  readonly significant: Readonly<Record<string, string>>;
}

/** @throws UserError for a value of `env` that is not available */
export async function serviceEnvironment(
  app: App,
  service: Service,
  { routerPort, databaseUrl, readUrl, ledgerUrl }: Endpoints,
  context: MachineContext,
): Promise<ServiceEnvironment> {
  const significant = {
    // The file may override it.
    ...defined({ DATABASE_READ_URL: readUrl }),
    ...(await resolveEnvironment(app, service, context)),
    ROUTER_URL: internalRouterUrl(app, routerPort),
    ...defined({ DATABASE_URL: databaseUrl, LEDGER_URL: ledgerUrl }),
    ...(await handoffVariables(service, context.state)),
  };
  const parts = getsDatabaseParts(service) ? databaseParts(databaseUrl) : {};
  return {
    significant,
    all: { ...baseEnvironment(context), ...parts, ...significant, ...stopVariable(service) },
  };
}

async function handoffVariables(
  { name, stateful }: Service,
  state: StateFolder,
): Promise<Record<string, string>> {
  if (stateful?.handoff !== true) return {};
  return sessionVariables(stateful, await sessionTokenFile(state, name), stateful.drain);
}

/**
 * Tells an instance how long it has after SIGTERM. It is not significant, so changing it does not replace running
 * instances.
 */
function stopVariable({ stateful, stop }: Service): Record<string, string> {
  return stateful?.handoff === true ? { HOLDFAST_SESSION_DRAIN: String(stop) } : {};
}

/** Returns the URL at which services on this machine reach each other. It is HTTP even when users get HTTPS. */
function internalRouterUrl({ router }: App, port: number): string {
  const { host } = router;
  return `http://${host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '[::1]' : inUrl(host)}:${port}`;
}

/** Splits `DATABASE_URL` into separate variables for programs that expect them. The file's `env` may override them. */
function databaseParts(url: string | undefined): Record<string, string> {
  if (url === undefined) return {};
  const { host, port, user, password, database } = parseConnectionUrl(url);
  return {
    DATABASE_HOST: host,
    DATABASE_PORT: String(port),
    DATABASE_USER: user,
    DATABASE_PASSWORD: password,
    ...defined({ DATABASE_NAME: database }),
  };
}
