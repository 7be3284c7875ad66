/** What a new controller starts with, found out while the one that it replaces still runs. */
import { delimiter } from 'node:path';
import type { App } from '../../app/model.ts';
import type { Surroundings } from './environment.ts';
import { KeptPorts } from './kept-ports.ts';
import { environmentOf, type StartedProcess } from './lock-holder.ts';
import { prepare } from './prepared.ts';
import type { ProcessView } from './process-table.ts';
import { fileSettings } from './settings-file.ts';
import { scopeOf, type StateFolder } from './state-folder.ts';
import { survivors } from './survivors.ts';

/**
 * The environment of the old controller, so that an upgrade from another shell does not change `NODE_ENV` or `TZ` for the
 * services. The old controller got later `from` values in memory only, so those are read from its instances.
 */
export async function inheritedShell(
  old: StartedProcess,
  { state, shell }: Surroundings,
): Promise<Record<string, string>> {
  const folders = [old.env['PATH'], shell['PATH']].flatMap((path) => path?.split(delimiter) ?? []);
  return { ...old.env, PATH: [...new Set(folders)].join(delimiter), ...(await valuesInUse(state)) };
}

/** By the shell's variable. The youngest instance has the latest value. */
async function valuesInUse(state: StateFolder): Promise<Record<string, string>> {
  const { inForce } = await fileSettings(state).load();
  const running = (await survivors(state)).toSorted((a, b) => a.record.startedAt - b.record.startedAt);
  const external = inForce?.database?.topology === 'external' ? { DATABASE_URL: inForce.database.url } : {};
  const pairs = running.flatMap(({ record, pid }) => {
    const service = inForce?.services.find(({ name }) => name === record.service);
    if (service === undefined) return [];
    const env = environmentOf(pid);
    return Object.entries({ ...service.env, ...external }).flatMap(([name, source]): [string, string][] => {
      const value = env[name];
      return source.kind === 'from' && value !== undefined ? [[source.variable, value]] : [];
    });
  });
  return Object.fromEntries(pairs);
}

/** Prepares the application as the new controller will, and touches no process. @throws UserError when it could not start */
export async function requireStartable(app: App, around: Surroundings): Promise<void> {
  const { state } = around;
  const records = new Map((await survivors(state)).map(({ record }) => [record.id, record]));
  const table: ProcessView = {
    all: () => [...records.values()],
    get: (id) => records.get(id),
    isRunning: (id) => records.has(id),
  };
  await prepare({ app, restarts: {}, around, ports: new KeptPorts(state.ports, scopeOf(state)), table });
}
