/** What the proxy of a database with several servers is started from. */
import { writeFile } from 'node:fs/promises';
import { firstStates, proxyConfig, type ProxySpec } from './proxy-config.ts';

/** Writes HAProxy's configuration into `file`, and beside it the states in which its servers begin. */
export async function writeProxyFiles(file: string, spec: ProxySpec): Promise<void> {
  const statesFile = `${file}.states`;
  await writeFile(statesFile, firstStates(spec), { mode: 0o600 });
  await writeFile(file, proxyConfig(spec, statesFile), { mode: 0o600 });
}
