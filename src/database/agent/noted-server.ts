/** On a machine a member's server is written down in a file, by which the others see that it has ended, and how it speaks. */
import { readFile } from 'node:fs/promises';
import { readIfThere, writeFileSafely } from '../../base/files.ts';
import { identify, isAlive, type ProcessIdentity } from '../../base/process-identity.ts';

interface NotedServer extends ProcessIdentity {
  /** With the certificate that the members share. */
  readonly isEncrypted?: boolean;
}

export async function noteServer(file: string, pid: number, isEncrypted: boolean): Promise<void> {
  const identity = identify(pid);
  if (identity !== undefined) await writeFileSafely(file, JSON.stringify({ ...identity, isEncrypted }));
}

/** False while none is written down. */
export async function hasEnded(file: string): Promise<boolean> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text !== '' && !isAlive(JSON.parse(text) as NotedServer);
}

/** False while none is written down. */
export async function hasStartedPlainly(file: string): Promise<boolean> {
  const text = await readIfThere(file);
  return text !== undefined && (JSON.parse(text) as NotedServer).isEncrypted !== true;
}
