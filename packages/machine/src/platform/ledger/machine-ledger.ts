/** The ledger on a machine. It is a single process that outlives the controller, like the router and the database. */
import { existsSync } from 'node:fs';
import { globalAgent } from 'node:http';
import { defined, shortDigest } from '@holdfast/base';
import { ownBuild, ownCompiledCode, ownProgram, SMALL_MALLOC } from '@holdfast/base/processes';
import { ledgerProblem, ResolvedAppOutdated, type Observation } from '@holdfast/engine/platform';
import { restingPause, ServerWatch } from '@holdfast/mariadb-ha/server';
import { serverState, type ServerState } from '@holdfast/mariadb-ha/status';
import { sendMessage } from '@holdfast/sessions/protocol';
import type { SupervisorDependencies } from '../processes/supervisor-dependencies.ts';
import { logFile } from '../instances/machine-instances.ts';
import { LEDGER_HOST, ledgerFiles, type ResolvedLedger } from './resolve-ledger.ts';
import { LEDGER } from '../processes/process-record.ts';
import { exitedBeforeReady, takenPort } from '../ports/taken-port.ts';

/** The timeouts for a probe and for shutdown, in ms. */
const PROBE_TIMEOUT = 2_000;
const STOP_TIMEOUT = 5_000;

export class MachineLedger {
  readonly #deps: SupervisorDependencies;
  readonly #onChange: () => void;
  readonly #end = new AbortController();
  #watch: ServerWatch | undefined;
  /** The run id of the process that is being watched. */
  #watched: string | undefined;
  /** Whether the ledger has halted because a log was altered. Only the user can resolve that. */
  #isHalted = false;
  #lastReady = -Infinity;

  constructor(deps: SupervisorDependencies, onChange: () => void) {
    this.#deps = deps;
    this.#onChange = onChange;
  }

  /** @param prepared undefined for an application without a ledger */
  observe(prepared: ResolvedLedger | undefined): Observation['ledger'] {
    const { table } = this.#deps;
    const record = table.get(LEDGER);
    // The process creates this folder after its tables.
    const hasTables = existsSync(ledgerFiles(this.#deps.state).checkpoints);
    if (record === undefined) return prepared && { state: 'absent', hasTables };
    const run = { ...record, exit: `the ledger's process: ${record.exit ?? 'ended'}` };
    const { state, problem } = serverState(run, this.#lastProbe(record.mark), Date.now());
    const isRunning = table.isRunning(LEDGER);
    return {
      state: isRunning && this.#isHalted ? 'failed' : state,
      address: `${LEDGER_HOST}:${record.port}`,
      hasTables,
      isOutdated: isRunning && prepared !== undefined && record.template !== revisionHashOf(prepared),
      ...defined({ problem, pid: isRunning ? record.identity?.pid : undefined }),
    };
  }

  async start(prepared: ResolvedLedger | undefined): Promise<void> {
    const { table, state, searchPath } = this.#deps;
    if (prepared === undefined) return;
    if (table.isRunning(LEDGER)) {
      if (table.get(LEDGER)?.template === revisionHashOf(prepared)) return;
      await this.#endProcess();
    }
    const { port, app, databaseUrl } = prepared;
    const taken = exitedBeforeReady(table.get(LEDGER)) ? await takenPort(LEDGER_HOST, [port]) : undefined;
    if (taken !== undefined) throw new ResolvedAppOutdated(`${taken}; the ledger gets another one`);
    const files = ledgerFiles(state);
    await table.start(
      { id: LEDGER, host: LEDGER_HOST, port, template: revisionHashOf(prepared) },
      {
        program: process.execPath,
        args: [ownProgram, 'ledger', 'serve'],
        cwd: state.root,
        output: logFile(state.logs, LEDGER),
        env: {
          ...SMALL_MALLOC,
          PATH: searchPath,
          NODE_COMPILE_CACHE: ownCompiledCode(state.compiled),
          DATABASE_URL: databaseUrl,
          HOST: LEDGER_HOST,
          PORT: String(port),
          INSTANCE: LEDGER,
          HOLDFAST_LEDGER_APP: app,
          HOLDFAST_LEDGER_TOKEN_FILE: files.token,
          HOLDFAST_LEDGER_KEY_FILE: files.seed,
          HOLDFAST_LEDGER_CHECKPOINTS: files.checkpoints,
        },
      },
    );
  }

  /** Stops the process and deletes its record. The ledger's data stays. */
  async stop(hurry?: AbortSignal): Promise<void> {
    await this.#endProcess(hurry);
    await this.#deps.table.forget(LEDGER);
  }

  async probeNow(): Promise<void> {
    await this.#watch?.probeNow();
  }

  close(): void {
    this.#end.abort();
  }

  async #endProcess(hurry: AbortSignal = this.#end.signal): Promise<void> {
    const { table } = this.#deps;
    table.signal(LEDGER, 'SIGTERM');
    await table.untilEnded(LEDGER, STOP_TIMEOUT, hurry);
  }

  #lastProbe(mark: string): ServerState | undefined {
    if (this.#watched !== mark) {
      this.#watched = mark;
      this.#isHalted = false;
      this.#lastReady = -Infinity;
      this.#watch?.reset();
    }
    this.#watch ??= new ServerWatch(
      () => this.#probe(),
      this.#onChange,
      this.#end.signal,
      restingPause(this.#deps.isResting),
    );
    return this.#watch.state;
  }

  async #probe(): Promise<ServerState> {
    const record = this.#deps.table.get(LEDGER);
    try {
      const url = `http://${LEDGER_HOST}:${record?.port}/state`;
      const response = await sendMessage(globalAgent, {
        url,
        method: 'GET',
        headers: {},
        timeoutMs: PROBE_TIMEOUT,
      });
      const { state, problem } = JSON.parse(response.text) as { state: string; problem?: string };
      this.#isHalted = state === 'halted';
      if (response.status !== 200) {
        const reason = this.#isHalted ? problem : ledgerProblem(problem, performance.now() - this.#lastReady);
        return { state: 'unready', ...defined({ problem: reason }) };
      }
      this.#lastReady = performance.now();
      if (record?.readyAt === undefined) await this.#deps.table.update(LEDGER, { readyAt: Date.now() });
      return { state: 'ready' };
    } catch {
      return { state: 'unready' };
    }
  }
}

/** Returns a revision hash of the settings and of Holdfast's code, so that an upgrade restarts the ledger. */
function revisionHashOf(prepared: ResolvedLedger): string {
  return shortDigest(JSON.stringify([prepared, ownBuild().code]));
}
