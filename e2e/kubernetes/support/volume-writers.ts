/**
 * Counts the mariadbd processes that use the same volume at once, on any node. The test cluster's nodes share this
 * machine's processes and files, so two servers on one volume have working directories with the same inode.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import type { KubeObject } from '@holdfast/kube';
import { processesOf } from './pod-processes.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';

const SAMPLE_MS = 100;

export class VolumeWriters extends LoadLoop {
  /** Most that were there at once. */
  most = 0;
  readonly #folder: string;

  private constructor(folder: string) {
    super();
    this.#folder = folder;
    this.repeat(async () => {
      this.most = Math.max(this.most, await this.now());
      await this.pause(SAMPLE_MS);
    });
  }

  /** From now on, those of the volume on which the pod's server works now. */
  static async watch(pod: KubeObject): Promise<VolumeWriters> {
    const [server] = await processesOf(pod, 'mariadbd');
    const folder = server === undefined ? undefined : await folderOf(server.pid);
    if (folder === undefined) throw new Error(`no mariadbd runs in ${pod.metadata.name}`);
    return new VolumeWriters(folder);
  }

  async now(): Promise<number> {
    const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
    const folders = await Promise.all(
      pids.map(async (pid) => ((await isServer(pid)) ? folderOf(pid) : undefined)),
    );
    return folders.filter((folder) => folder === this.#folder).length;
  }
}

async function isServer(pid: number): Promise<boolean> {
  return (await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => '')).trim() === 'mariadbd';
}

/** Undefined for a process that has just ended. */
async function folderOf(pid: number): Promise<string | undefined> {
  const found = await stat(`/proc/${pid}/cwd`).catch(() => undefined);
  return found && `${found.dev}:${found.ino}`;
}
