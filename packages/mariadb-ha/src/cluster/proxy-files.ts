/** Writes the files that the database proxy starts from. */
import { writeFile } from 'node:fs/promises';
import { initialServerStates, proxyConfig, type ProxySpec } from './proxy-config.ts';

/** Writes HAProxy's configuration to `file`, and the initial server states beside it. */
export async function writeProxyFiles(file: string, spec: ProxySpec): Promise<void> {
  const statesFile = `${file}.states`;
  await writeFile(statesFile, initialServerStates(spec), { mode: 0o600 });
  await writeFile(file, proxyConfig(spec, statesFile), { mode: 0o600 });
}
