/**
 * Finds a test cluster pod's processes on this machine, so that they can be killed from outside as the OOM killer
 * would. They are recognised by the pod's UID in their cgroup names.
 */
import { readdir, readFile } from 'node:fs/promises';
import type { KubeObject } from '@holdfast/kube';

const PAUSE = /(^|\/)pause$/;

interface Process {
  readonly pid: number;
  readonly command: string;
}

/** Those whose command line contains `word`; without the one that only holds the pod's namespaces. */
export async function processesOf({ metadata }: KubeObject, word = ''): Promise<Process[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  const found = pids.map(async (pid): Promise<Process[]> => {
    const [groups, line] = await Promise.all([contentOf(pid, 'cgroup'), contentOf(pid, 'cmdline')]);
    const command = line.replaceAll('\0', ' ').trim();
    const isOwn = groups.includes(metadata.uid ?? '-') && command !== '' && !PAUSE.test(command);
    return isOwn && command.includes(word) ? [{ pid, command }] : [];
  });
  return (await Promise.all(found)).flat();
}

/** Signals every process of the pod whose command line contains `word`. @throws when there is none */
export async function killIn(
  pod: KubeObject,
  word: string,
  signal: NodeJS.Signals = 'SIGKILL',
): Promise<void> {
  const found = await processesOf(pod, word);
  if (found.length === 0) throw new Error(`nothing in ${pod.metadata.name} is called ${word}`);
  for (const { pid } of found) kill(pid, signal);
}

/** The first process of a container takes the others with it. */
function kill(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** Empty for a process that has just ended. */
async function contentOf(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
}
