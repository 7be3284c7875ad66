/**
 * Starts the proxies that the routing benchmark compares, each in its own folder. Those that are not installed are
 * skipped.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { delimiter, join } from 'node:path';
import { RouterFiles } from '@holdfast/router/runtime';
import { equallyWeighted } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { eventually } from './condition.ts';
import { Haproxy, routerSockets, runtimeSocket } from './haproxy.ts';
import { childrenOf, cpuSeconds } from './process-cost.ts';
import { HOST, roundRobinConfig, type PlaneSpec } from './router-layout.ts';
import { envoyConfig, instanceName, nginxConfig, ownersConfig, SERVICE } from './routing-layout.ts';

/** A running proxy. */
export interface Plane {
  readonly name: PlaneName;
  readonly port: number;
  /** Returns the CPU time so far of the process that handles requests, in seconds. */
  cpu(): number;
}

export type PlaneName =
  | 'round robin'
  | 'table'
  | 'pins'
  | 'nginx'
  | 'nginx forwarding'
  | 'envoy ring'
  | 'envoy maglev';

/** Starts a proxy in its own folder. */
export type StartPlane = (spec: PlaneSpec, folder: string, resources: AsyncDisposableStack) => Promise<Plane>;

/** Returns the proxies that are available on this machine. */
export function planesHere(searchPath: string): StartPlane[] {
  const nginx = findPeer('nginx', searchPath);
  const envoy = findPeer('envoy', searchPath);
  return [
    roundRobin,
    owners('table', false),
    owners('pins', true),
    ...(nginx === undefined ? [] : [startNginx(nginx, false), startNginx(nginx, true)]),
    ...(envoy === undefined ? [] : [startEnvoy(envoy, 'RING_HASH'), startEnvoy(envoy, 'MAGLEV')]),
  ];
}

const roundRobin: StartPlane = async (spec, folder, resources) => {
  const config = roundRobinConfig(spec, runtimeSocket(folder));
  const haproxy = resources.use(await Haproxy.start(folder, config));
  return { name: 'round robin', port: spec.port, cpu: () => haproxy.cpu };
};

function owners(name: PlaneName, pins: boolean): StartPlane {
  return async (spec, folder, resources) => {
    const files = new RouterFiles(folder);
    await files.writeScripts();
    const names = spec.instances.map((_, index) => instanceName(index));
    await files.writeMap(SERVICE, steadyTable(undefined, SERVICE, equallyWeighted(names)));
    const sockets = routerSockets(folder);
    const haproxy = resources.use(await Haproxy.start(folder, ownersConfig(spec, sockets, pins)));
    return { name, port: spec.port, cpu: () => haproxy.cpu };
  };
}

function startNginx(program: string, forwards: boolean): StartPlane {
  return async (spec, folder, resources) => {
    const file = join(folder, 'nginx.conf');
    await writeFile(file, nginxConfig(spec, forwards));
    const pid = start(program, ['-p', folder, '-c', file], resources);
    await answers(spec.port);
    const [worker = pid] = childrenOf(pid);
    const name = forwards ? 'nginx forwarding' : 'nginx';
    return { name, port: spec.port, cpu: () => cpuSeconds(worker) };
  };
}

function startEnvoy(program: string, policy: 'RING_HASH' | 'MAGLEV'): StartPlane {
  return async (spec, folder, resources) => {
    const file = join(folder, 'envoy.yaml');
    await writeFile(file, envoyConfig(spec, policy));
    const args = ['-c', file, '--concurrency', '1', '--disable-hot-restart', '-l', 'off'];
    const pid = start(program, args, resources);
    await answers(spec.port);
    const name = policy === 'MAGLEV' ? 'envoy maglev' : 'envoy ring';
    return { name, port: spec.port, cpu: () => cpuSeconds(pid) };
  };
}

function start(program: string, args: readonly string[], resources: AsyncDisposableStack): number {
  const child = spawn(program, args, { stdio: 'ignore' });
  resources.defer(async () => {
    if (child.exitCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGTERM');
    await ended;
  });
  if (child.pid === undefined) throw new Error(`${program} does not start`);
  return child.pid;
}

async function answers(port: number): Promise<void> {
  await eventually(`port ${port} answers`, async () => {
    const socket = connect(port, HOST);
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    return isOpen || undefined;
  });
}

/** Creates a subfolder and returns its path. */
export async function folderIn(parent: string, name: string): Promise<string> {
  const folder = join(parent, name);
  await mkdir(folder);
  return folder;
}

function findPeer(name: string, searchPath: string): string | undefined {
  const folders = [...searchPath.split(delimiter), '/usr/sbin'];
  return folders.map((folder) => join(folder, name)).find((file) => existsSync(file));
}
