/**
 * Runs the SQL proxy on a machine. It outlives the controller and upgrades, because its end would close every connection, so a new
 * version of it starts with the next `up` after a `down`, unless `GENERATION` has changed.
 */
import { join, relative } from 'node:path';
import { OperationError, shortDigest, sleep } from '@holdfast/base';
import { processLimit } from '@holdfast/base/liveness';
import { ownCompiledCode, ownProgram, SMALL_MALLOC } from '@holdfast/base/processes';
import { ResolvedAppOutdated } from '@holdfast/engine/platform';
import { logFile } from '../instances/machine-instances.ts';
import { exitedBeforeReady, takenPort } from '../ports/taken-port.ts';
import { SQL_PROXY, type ProcessRecord } from '../processes/process-record.ts';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import { HOST } from './member-processes.ts';
import {
  sqlProxyControl,
  sqlProxySocket,
  START_VARIABLE,
  type ProxyPorts,
  type ProxyStart,
  type ProxyTarget,
} from './sql-proxy-control.ts';

export interface ResolvedSqlProxy {
  /** Whether any service has it. */
  readonly isUsed: boolean;
  readonly database: string;
  readonly ports: ProxyPorts;
  readonly target: ProxyTarget;
}

/** How long the proxy may take to start, to drain a server and to stop, in ms. */
const START_TIMEOUT = 30_000;
const DRAIN_TIMEOUT = 10_000;
const STOP_TIMEOUT = 5_000;
const POLL = 10;
/** Raise this when a running proxy has a fault that is worse than closing its connections once. An upgrade then replaces it. */
const GENERATION = '2-';

export function isOfOlderGeneration(proxy: ProcessRecord | undefined): boolean {
  return proxy?.template?.startsWith(GENERATION) === false;
}

export class MachineSqlProxy {
  readonly #deps: SupervisorDependencies;
  readonly #signal: AbortSignal;
  #applying: Promise<void> | undefined;

  constructor(deps: SupervisorDependencies, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Instances of an earlier version may still use it, so it stays once it has run. */
  #isNeeded({ isUsed }: ResolvedSqlProxy): boolean {
    return isUsed || this.#deps.table.get(SQL_PROXY) !== undefined;
  }

  /** Returns whether services would find no proxy. One that is about to be replaced counts too, so that no migration starts on it. */
  isDown(resolved: ResolvedSqlProxy): boolean {
    const { table } = this.#deps;
    const isServing = table.isRunning(SQL_PROXY) && table.get(SQL_PROXY)?.readyAt !== undefined;
    return this.#isNeeded(resolved) && (!isServing || isOfOlderGeneration(table.get(SQL_PROXY)));
  }

  isDue(resolved: ResolvedSqlProxy): boolean {
    const isOutdated = this.#deps.table.get(SQL_PROXY)?.template !== revisionOf(resolved);
    return this.#isNeeded(resolved) && (isOutdated || this.isDown(resolved));
  }

  /** Starts the proxy, or gives it its target. The steps of several servers may call this at once. */
  async apply(resolved: ResolvedSqlProxy): Promise<void> {
    while (this.#applying !== undefined) await this.#applying.catch(() => undefined);
    if (!this.isDue(resolved)) return;
    await (this.#applying = this.#apply(resolved).finally(() => (this.#applying = undefined)));
  }

  async #apply(resolved: ResolvedSqlProxy): Promise<void> {
    const { table, state } = this.#deps;
    if (isOfOlderGeneration(table.get(SQL_PROXY))) await this.whileDrained(() => this.stop(this.#signal));
    if (!table.isRunning(SQL_PROXY)) await this.#start(resolved);
    using stuck = processLimit(START_TIMEOUT, () => table.get(SQL_PROXY)?.identity?.pid);
    const limit = AbortSignal.any([this.#signal, stuck.signal]);
    const control = sqlProxyControl(state, limit);
    while (
      !(await control.retarget(resolved.target).then(
        () => true,
        () => false,
      ))
    ) {
      if (limit.aborted || !table.isRunning(SQL_PROXY))
        throw new OperationError(`the SQL proxy does not respond; see ${logFile(state.logs, SQL_PROXY)}`);
      await sleep(POLL);
    }
    await table.update(SQL_PROXY, {
      template: revisionOf(resolved),
      readyAt: table.get(SQL_PROXY)?.readyAt ?? Date.now(),
    });
  }

  async #start({ database, ports, target }: ResolvedSqlProxy): Promise<void> {
    const { table, state, searchPath } = this.#deps;
    const taken = exitedBeforeReady(table.get(SQL_PROXY))
      ? await takenPort(HOST, Object.values(ports))
      : undefined;
    if (taken !== undefined) throw new ResolvedAppOutdated(`${taken}; the SQL proxy gets another one`);
    const accountsFolder = relative(state.root, join(state.generated, 'database'));
    const start: ProxyStart = { ...target, database, ports, accountsFolder, socket: sqlProxySocket(state) };
    await table.start(
      { id: SQL_PROXY, host: HOST, port: ports.writes, sessionPort: ports.reads, primaryPort: ports.primary },
      {
        program: process.execPath,
        args: [ownProgram, SQL_PROXY],
        cwd: state.root,
        output: logFile(state.logs, SQL_PROXY),
        env: {
          PATH: searchPath,
          ...SMALL_MALLOC,
          NODE_COMPILE_CACHE: ownCompiledCode(state.compiled),
          [START_VARIABLE]: JSON.stringify(start),
        },
      },
    );
  }

  /** Lets the sessions leave their servers, and has them wait during the work. A proxy that does not respond holds nothing up. */
  async whileDrained(work: () => Promise<void>): Promise<void> {
    if (!this.#deps.table.isRunning(SQL_PROXY)) return work();
    const over = new AbortController();
    const drained = new AbortController();
    const onDrained = (): void => drained.abort();
    sqlProxyControl(this.#deps.state, this.#signal).drain(onDrained, over.signal).catch(onDrained);
    await sleep(DRAIN_TIMEOUT, drained.signal);
    await work().finally(() => over.abort());
  }

  async stop(hurry: AbortSignal): Promise<void> {
    const { table } = this.#deps;
    if (table.get(SQL_PROXY) === undefined) return;
    table.signal(SQL_PROXY, 'SIGTERM');
    await table.untilEnded(SQL_PROXY, STOP_TIMEOUT, hurry);
    await table.forget(SQL_PROXY);
  }
}

function revisionOf({ target }: ResolvedSqlProxy): string {
  return GENERATION + shortDigest(JSON.stringify(target));
}
