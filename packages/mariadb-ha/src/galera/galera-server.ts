/** A Galera member's server, which runs as a child of its agent. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileSafely } from '@holdfast/base/files';
import type { AgentServer } from '../cluster/agent-server.ts';
import { receiveClone, type CloneChoice, type CloneTarget } from '../cluster/clone.ts';
import type { MemberAddress } from '../cluster/member.ts';
import { GALERA } from '../recovery/data-report.ts';
import { wasNotClosed } from '../server/binlog-recovery.ts';
import { serverPaths } from '../server/server-config.ts';
import { tablesFingerprint } from '../tables/tables-fingerprint.ts';
import { recoveredPosition, savedState, type GaleraPosition } from './position.ts';
import { writeSstScript } from './sst-script.ts';
import { diagnose } from '../programs/diagnosis.ts';
import { DIES_WITH_PARENT, startTool, ToolFailure } from '../programs/tools.ts';
import { offlineServer } from '../programs/offline-server.ts';

export interface GaleraServerDependencies {
  readonly server: AgentServer;
  readonly target: CloneTarget;
  /** The path of the Galera library. */
  readonly provider: string;
  /** @throws if the installed MariaDB may not open the data */
  readonly checkSeries: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** Whether a start bootstraps the cluster, and from which position. */
export interface GaleraStart {
  readonly begins: boolean;
  readonly position: GaleraPosition | undefined;
}

export class GaleraServer {
  readonly #deps: GaleraServerDependencies;
  /** The settings of the most recent start. */
  start: GaleraStart = { begins: false, position: undefined };

  constructor(deps: GaleraServerDependencies) {
    this.#deps = deps;
  }

  get provider(): string {
    return this.#deps.provider;
  }

  get process(): AgentServer {
    return this.#deps.server;
  }

  /** Returns a value that changes when a table is created or dropped. */
  tablesFingerprint(): Promise<string> {
    return tablesFingerprint(serverPaths(this.#deps.target.folder).data);
  }

  /**
   * Recovers the data's position, or returns undefined if the data belongs to no cluster. The server must not be
   * running.
   */
  async position(): Promise<GaleraPosition | undefined> {
    const { target, provider, signal } = this.#deps;
    const { data } = serverPaths(target.folder);
    const { history, damage } = await this.process.describe();
    // Writes made outside Galera have no sequence numbers.
    if (history !== GALERA || damage !== undefined) return undefined;
    // A system upgrade may have replaced MariaDB since the agent started, and a recovery already converts the redo log.
    await this.#deps.checkSeries();
    const args = [
      ...DIES_WITH_PARENT,
      ...offlineServer(data, target),
      '--binlog-format=ROW',
      '--wsrep-on=ON',
      `--wsrep-provider=${provider}`,
      '--wsrep-cluster-address=gcomm://',
      '--wsrep-recover',
      // Only the binary log shows which prepared transactions committed.
      ...((await wasNotClosed(data))
        ? ['--log-bin=binlog', '--log-slave-updates', '--wsrep-gtid-mode=ON']
        : []),
    ];
    try {
      return recoveredPosition(await startTool(args, target, signal).done);
    } catch (error) {
      if (error instanceof ToolFailure)
        this.process.noteFailure(diagnose({ code: 1, signal: error.signal, log: error.stderr }));
      throw error;
    }
  }

  /** Starts the server and resolves when it responds. A bootstrap without a position creates a new cluster. */
  async run(start: GaleraStart, runId: string): Promise<void> {
    const { target } = this.#deps;
    const { folder, scratch } = target;
    const state = join(serverPaths(folder).data, 'grastate.dat');
    if (start.position === undefined) await rm(state, { force: true });
    else await writeFileSafely(state, savedState(start.position, start.begins));
    await this.process.noteGalera();
    await writeSstScript(scratch, start.position);
    this.start = start;
    await this.process.start(start.begins ? 'primary' : 'replica', runId);
  }

  /** Replaces the data with a clone of another member's. */
  async cloneFrom(member: MemberAddress, choice: CloneChoice): Promise<void> {
    const { target, signal } = this.#deps;
    await receiveClone(member, target, { inspect: async () => undefined, ...choice }, signal);
    this.process.acceptDamage();
    await this.process.noteGalera();
  }
}
