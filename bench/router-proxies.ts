/** Starts the proxies that the router benchmark compares, each in its own folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PRIVATE_PATHS_FILE, privatePatterns } from '@holdfast/router/config';
import { RouterFiles } from '@holdfast/router/runtime';
import { equallyWeighted } from '@holdfast/router/tables';
import { haproxyConfig, steadyTable } from '@holdfast/router/testing';
import { eventually } from './condition.ts';
import { Haproxy, routerSockets, runtimeSocket } from './haproxy.ts';
import { childrenOf } from './process-cost.ts';
import {
  holdfastSpec,
  roundRobinConfig,
  sameJobNginxConfig,
  type PlaneSpec,
  type RouterKeys,
  type Routing,
} from './router-layout.ts';

/** Starts a proxy, and returns the pid of its worker once it listens. */
export type StartProxy = (
  spec: PlaneSpec,
  folder: string,
  resources: AsyncDisposableStack,
) => Promise<number>;

export const roundRobin: StartProxy = async (spec, folder, resources) =>
  resources.use(await Haproxy.start(folder, roundRobinConfig(spec, runtimeSocket(folder)))).worker;

/** @param change edits the configuration */
export function holdfast(
  options: Routing & RouterKeys,
  change = (config: string): string => config,
): StartProxy {
  return async (plane, folder, resources) => {
    const spec = holdfastSpec(plane, routerSockets(folder), options);
    const files = new RouterFiles(folder);
    await files.writeScripts();
    const patterns = privatePatterns({ archives: ['backups'], dumps: [] });
    await writeFile(join(folder, PRIVATE_PATHS_FILE), `${patterns.join('\n')}\n`);
    for (const { service, servers } of spec.backends) {
      const members = equallyWeighted(servers.map(({ name }) => name));
      await files.writeMap(service, steadyTable(undefined, service, members));
    }
    await files.writeConfig(spec);
    return resources.use(await Haproxy.start(folder, change(haproxyConfig(spec)))).worker;
  };
}

export function nginx(routing: Routing): StartProxy {
  return async (spec, folder, resources) => {
    const file = join(folder, 'nginx.conf');
    await writeFile(file, sameJobNginxConfig(spec, routing));
    const master = spawn('nginx', ['-e', 'stderr', '-p', folder, '-c', file], {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { PATH: `${process.env['PATH']}:/usr/sbin` },
    });
    await once(master, 'spawn');
    const ended = once(master, 'exit');
    resources.defer(async () => {
      master.kill('SIGTERM');
      await ended;
    });
    // The master listens before it starts its worker.
    return eventually('nginx has a worker', () => {
      if (master.pid === undefined || master.exitCode !== null) throw new Error('nginx has not started');
      return Promise.resolve(childrenOf(master.pid)[0]);
    });
  };
}
