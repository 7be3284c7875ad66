/** The environment and working directory of one instance, for its process and for its `health.command`. Pure. */
import { connectionUrl, parseConnectionUrl } from '@holdfast/mariadb';
import { getsDatabaseParts, layoutVariables, replacesUrl, type Service } from '@holdfast/spec';
import { labelledUser } from '@holdfast/sql-proxy/statistics';
import type { ProcessRecord } from '../processes/process-record.ts';
import { volumeFolder, type StateFolder } from '../state/state-folder.ts';
import type { ProcessSetting } from './probe.ts';
import { withTemplates } from './service-environment.ts';
import { workingFolder } from './working-folder.ts';

export interface ActiveService {
  readonly service: Service;
  /** The variables that all its instances share. */
  readonly env: Readonly<Record<string, string>>;
  readonly template: string;
  /** Whether it reaches the database through the SQL proxy. */
  readonly isProxied?: boolean;
  /** The health checks of the last known good version, which may lack the new ones' paths. */
  readonly oldHealth?: Service['health'] | undefined;
}

export function instanceSetting(
  { service, env, template, isProxied = false }: ActiveService,
  {
    id,
    host,
    port,
    sessionPort,
    namedPorts,
    ordinal,
  }: Pick<ProcessRecord, 'id' | 'host' | 'port' | 'sessionPort' | 'namedPorts' | 'ordinal'>,
  { folder, state }: { readonly folder: string; readonly state: StateFolder },
): ProcessSetting {
  const own = {
    ...(service.isWorker ? {} : { PORT: String(port), HOST: host }),
    INSTANCE: id,
    ...(isProxied && labelledLogin(service, env, (user) => labelledUser(user, id, template))),
    ...(sessionPort === undefined ? {} : { HOLDFAST_SESSION_PORT: String(sessionPort) }),
    ...layoutVariables(service, {
      files: env['HOLDFAST_FILES'] ?? '',
      volume: (name) =>
        service.volumes?.[name]?.perInstance ? volumeFolder(state, name, ordinal) : undefined,
      port: (name) => namedPorts?.[name],
    }),
  };
  return { env: withTemplates(service, { ...env, ...own }), cwd: workingFolder(service, folder) };
}

/** Only the proxy understands the label, so an address of the file's own keeps the plain user. */
function labelledLogin(
  service: Service,
  env: Readonly<Record<string, string>>,
  labelled: (user: string) => string,
): Record<string, string> {
  const isHoldfasts = (...names: string[]): boolean =>
    names.every((name) => name in env && !(name in service.env) && !replacesUrl(service, name));
  const urls = ['DATABASE_URL', 'DATABASE_READ_URL']
    .filter((name) => isHoldfasts(name))
    .map((name) => {
      const target = parseConnectionUrl(env[name] ?? '');
      return [name, connectionUrl({ ...target, user: labelled(target.user) })] as const;
    });
  const hasParts =
    getsDatabaseParts(service) && isHoldfasts('DATABASE_USER', 'DATABASE_HOST', 'DATABASE_PORT');
  return {
    ...Object.fromEntries(urls),
    ...(hasParts && { DATABASE_USER: labelled(env['DATABASE_USER'] ?? '') }),
  };
}
