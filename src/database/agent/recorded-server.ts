/**
 * On a machine, each member records its server's process in a file. Other members read it to see whether the server has
 * exited and whether it uses TLS.
 */
import { writeFileSafely } from '../../base/files.ts';
import { identify, isAlive, type ProcessIdentity } from '../../base/process-identity.ts';
import { readSmallFile } from '../small-file.ts';

interface RecordedServer extends ProcessIdentity {
  /** The server was started with the members' shared certificate. */
  readonly isEncrypted?: boolean;
}

export async function recordServer(file: string, pid: number, isEncrypted: boolean): Promise<void> {
  const identity = identify(pid);
  if (identity !== undefined) await writeFileSafely(file, JSON.stringify({ ...identity, isEncrypted }));
}

/** Returns false if no server is recorded yet. */
export async function hasServerExited(file: string): Promise<boolean> {
  try {
    const text = readSmallFile(file);
    return text !== undefined && !isAlive(JSON.parse(text) as RecordedServer);
  } catch {
    // A record that cannot be read proves nothing.
    return false;
  }
}

/** Returns whether the server was started without the certificate, and false if none is recorded yet. */
export async function startedWithoutTls(file: string): Promise<boolean> {
  const text = readSmallFile(file);
  return text !== undefined && (JSON.parse(text) as RecordedServer).isEncrypted !== true;
}
