/** Gathers and checks what a new controller needs while the one that it replaces is still running. */
import { delimiter } from 'node:path';
import type { App } from '@holdfast/spec';
import type { MachineContext } from './instances/environment.ts';
import { isFree } from './ports/ports.ts';
import { SavedPorts } from './ports/saved-ports.ts';
import { environmentOf, type StartedProcess } from './state/lock-holder.ts';
import { resolveMachineApp, type MachineResolvedApp } from './resolve-app.ts';
import type { ProcessView } from './processes/process-table.ts';
import { fileStateStore } from './state/file-state-store.ts';
import { scopeOf, type StateFolder } from './state/state-folder.ts';
import { refuseOldServers } from './database/old-servers.ts';
import { ownRunningProcesses } from './processes/own-processes.ts';

/**
 * Returns the old controller's environment, so that an upgrade from another shell does not change `NODE_ENV` or `TZ`
 * for the services. Later `from` values are only in the old controller's memory, so they are read from its instances.
 */
export async function inheritedShell(
  old: StartedProcess,
  { state, shell }: MachineContext,
): Promise<Record<string, string>> {
  const folders = [old.env['PATH'], shell['PATH']].flatMap((path) => path?.split(delimiter) ?? []);
  return { ...old.env, PATH: [...new Set(folders)].join(delimiter), ...(await valuesInUse(state)) };
}

/** Returns the `from` values by shell variable. The newest instance has the latest value. */
async function valuesInUse(state: StateFolder): Promise<Record<string, string>> {
  const { active } = await fileStateStore(state).load();
  const running = (await ownRunningProcesses(state)).toSorted(
    (a, b) => a.record.startedAt - b.record.startedAt,
  );
  const external = active?.database?.topology === 'external' ? { DATABASE_URL: active.database.url } : {};
  const pairs = running.flatMap(({ record, pid }) => {
    const service = active?.services.find(({ name }) => name === record.service);
    if (service === undefined) return [];
    const env = environmentOf(pid);
    return Object.entries({ ...service.env, ...external }).flatMap(([name, source]): [string, string][] => {
      const value = env[name];
      return source.kind === 'from' && value !== undefined ? [[source.variable, value]] : [];
    });
  });
  return Object.fromEntries(pairs);
}

/**
 * Resolves the application as the new controller will, without touching any process.
 * @throws UserError when it could not start
 */
export async function requireStartable(app: App, context: MachineContext): Promise<MachineResolvedApp> {
  const { state } = context;
  await refuseOldServers(state);
  const records = new Map((await ownRunningProcesses(state)).map(({ record }) => [record.id, record]));
  const table: ProcessView = {
    all: () => [...records.values()],
    get: (id) => records.get(id),
    isRunning: (id) => records.has(id),
  };
  return resolveMachineApp({
    app,
    restarts: (await fileStateStore(state).load()).restarts,
    context,
    // The reservations belong to the old controller, and then to the new one.
    ports: new SavedPorts(state.ports, scopeOf(state), isFree),
    table,
  });
}
