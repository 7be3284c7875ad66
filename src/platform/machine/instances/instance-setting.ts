/** The environment and working directory of one instance, for its process and for its `health.command`. Pure. */
import type { Service } from '../../../app/model.ts';
import { layoutVariables } from '../../../app/service-variables.ts';
import type { ProcessRecord } from '../processes/process-record.ts';
import { volumeFolder, type StateFolder } from '../state/state-folder.ts';
import type { ProcessSetting } from './probe.ts';
import { withTemplates } from './service-environment.ts';
import { workingFolder } from './working-folder.ts';

/** A service of the active application. */
export interface ActiveService {
  readonly service: Service;
  /** The variables that all its instances share. */
  readonly env: Readonly<Record<string, string>>;
  readonly template: string;
  /** The health checks of the last known good version, which may lack the new ones' paths. */
  readonly oldHealth?: Service['health'] | undefined;
}

export function instanceSetting(
  { service, env }: ActiveService,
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
