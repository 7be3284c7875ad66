/**
 * Runs the service proxy. Each change of its instances is a reload, after which the old worker keeps its connections until they
 * close. Like the router, it outlives the controller.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, pollUntil, restartsIn, shortDigest, UserError } from '@holdfast/base';
import { replaceFile } from '@holdfast/base/files';
import { EXCLUSIVE_PORTS_LINE, RuntimeSocket, UNUSED_HTTP_CLIENT_LINE } from '@holdfast/base/haproxy';
import { masterSocketArguments } from '@holdfast/base/liveness';
import { requireProgram } from '@holdfast/base/processes';
import type { InstanceObservation, Observation } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { logFile } from '../instances/machine-instances.ts';
import type { SavedPorts } from '../ports/saved-ports.ts';
import { takenPort } from '../ports/taken-port.ts';
import { SERVICE_PROXY } from '../processes/process-record.ts';
import type { ProcessView } from '../processes/process-table.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { LOOPBACK, proxyConfig, desiredListeners, type Listener } from './listeners.ts';

const CONFIG_FILE = 'service-proxy.cfg';
/** A master that is still busy loses the reload signal, so the step fails and is repeated after this many ms. */
const RELOAD_WITHIN = 2_000;
const STOP_WITHIN = 2_000;

/**
 * Chooses the listeners' ports. Those of a running proxy stay as they are.
 * @throws UserError when another program has a port that is to be published
 */
export async function resolveListeners(app: App, ports: SavedPorts, table: ProcessView): Promise<Listener[]> {
  const held = portsOfRunning(table);
  const listeners: Listener[] = [];
  for (const desired of desiredListeners(app)) {
    const { service, name, named, publish } = desired;
    const isNew = publish !== undefined && !Object.values(held).includes(publish);
    const taken = isNew ? await ports.taken(app.router.host, publish) : undefined;
    if (taken !== undefined)
      throw new UserError(
        `services.${service}.ports.${named}.publish: ${taken}. Stop that program, or choose another port.`,
      );
    listeners.push({ ...desired, port: held[name] ?? (await ports.port(name, LOOPBACK)) });
  }
  return listeners;
}

export function serviceProxySocket({ sockets }: StateFolder): string {
  return join(sockets, 'services.sock');
}

/** The active application and its listeners. */
interface Proxied {
  readonly app: App;
  readonly listeners: readonly Listener[];
}

export class ServiceProxy {
  readonly #deps: SupervisorDependencies;
  readonly #socket: string;

  constructor(deps: SupervisorDependencies) {
    this.#deps = deps;
    this.#socket = serviceProxySocket(deps.state);
  }

  /** Returns undefined if there is no proxy and none is needed. */
  observe(
    active: Proxied | undefined,
    instances: readonly InstanceObservation[],
    now: number,
  ): Observation['serviceProxy'] {
    const record = this.#deps.table.get(SERVICE_PROXY);
    if (active === undefined || active.listeners.length === 0)
      return active && record && { state: 'outdated' };
    if (record?.exitedAt === undefined)
      return {
        state: record?.template === shortDigest(this.#config(active, instances)) ? 'ready' : 'outdated',
      };
    const isDue = restartsIn({ since: record.exitedAt, failures: record.failures }, now) === 0;
    return {
      state: isDue ? 'outdated' : 'failed',
      problem: `${record.exit}; see ${logFile(this.#deps.state.logs, SERVICE_PROXY)}`,
    };
  }

  /** Starts, reloads or stops the proxy, and waits until the change is in effect. */
  async update(active: Proxied, instances: readonly InstanceObservation[]): Promise<void> {
    if (active.listeners.length === 0) return this.stop();
    const { table, state, searchPath } = this.#deps;
    const config = this.#config(active, instances);
    const template = shortDigest(config);
    await mkdir(state.routing, { recursive: true });
    // These lines are not part of the revision hash, because they give no reason to reload.
    const header = ['global', `  description ${template}`, UNUSED_HTTP_CLIENT_LINE, EXCLUSIVE_PORTS_LINE];
    await replaceFile(join(state.routing, CONFIG_FILE), [...header, config].join('\n'));
    const namedPorts = heldPorts(active.listeners);
    await this.#requireNewPorts(active);
    if (table.isRunning(SERVICE_PROXY)) {
      // Until the reload is confirmed, the proxy may hold the old ports or the new ones.
      await table.update(SERVICE_PROXY, {
        template: undefined,
        namedPorts: { ...table.get(SERVICE_PROXY)?.namedPorts, ...namedPorts },
      });
      table.signalLeader(SERVICE_PROXY, 'SIGUSR2');
    } else {
      const command = {
        program: requireProgram('haproxy', searchPath),
        args: ['-W', '-q', '-f', CONFIG_FILE, ...masterSocketArguments(SERVICE_PROXY)],
        env: { PATH: searchPath },
      };
      await table.start(
        { id: SERVICE_PROXY, host: LOOPBACK, port: 0, namedPorts },
        { ...command, cwd: state.routing, output: logFile(state.logs, SERVICE_PROXY) },
      );
    }
    await this.#untilLoaded(template);
    await table.update(SERVICE_PROXY, {
      template,
      namedPorts,
      readyAt: table.get(SERVICE_PROXY)?.readyAt ?? Date.now(),
    });
  }

  async stop(hurry: AbortSignal = new AbortController().signal): Promise<void> {
    const { table } = this.#deps;
    table.signal(SERVICE_PROXY, 'SIGTERM');
    await table.untilEnded(SERVICE_PROXY, STOP_WITHIN, hurry);
    await table.forget(SERVICE_PROXY);
  }

  /** Another application may have taken a port since it was checked. */
  async #requireNewPorts({ app, listeners }: Proxied): Promise<void> {
    const held = Object.values(portsOfRunning(this.#deps.table));
    for (const { port, publish = port } of listeners) {
      const taken =
        (await takenPort(LOOPBACK, held.includes(port) ? [] : [port])) ??
        (await takenPort(app.router.host, publish === port || held.includes(publish) ? [] : [publish]));
      if (taken !== undefined) throw new OperationError(taken);
    }
  }

  async #untilLoaded(template: string): Promise<void> {
    const socket = new RuntimeSocket(this.#socket);
    const isLoaded = async (): Promise<boolean> =>
      (await socket.ask('show info').catch(() => '')).includes(template);
    if ((await pollUntil(isLoaded, { interval: 20, timeout: RELOAD_WITHIN })) === undefined)
      throw new OperationError(
        `it has not loaded its configuration; see ${logFile(this.#deps.state.logs, SERVICE_PROXY)}`,
      );
  }

  #config({ app, listeners }: Proxied, instances: readonly InstanceObservation[]): string {
    const ready = instances
      .filter(({ state }) => state === 'ready')
      .flatMap(({ id }) => this.#deps.table.get(id) ?? []);
    return proxyConfig(
      listeners,
      ready.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
      { socket: this.#socket, publicHost: app.router.host },
    );
  }
}

function portsOfRunning(table: ProcessView): Record<string, number> {
  return (table.isRunning(SERVICE_PROXY) ? table.get(SERVICE_PROXY)?.namedPorts : undefined) ?? {};
}

function heldPorts(listeners: readonly Listener[]): Record<string, number> {
  return Object.fromEntries(
    listeners.flatMap(({ name, port, publish }) => [
      [name, port] as const,
      ...(publish === undefined ? [] : [[`published ${publish}`, publish] as const]),
    ]),
  );
}
