/** Runs sysbench, with the password in a file. */
import { execFile } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parseConnectionUrl } from '@holdfast/mariadb';

/** Returns its report. */
export async function sysbench(url: string, args: readonly string[]): Promise<string> {
  const { host, port, user, password, database } = parseConnectionUrl(url);
  const login = Object.entries({ host, port, user, password, db: database }).map(
    ([key, value]) => `mysql-${key}=${value}\n`,
  );
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-sysbench-'));
  const config = join(folder.path, 'sysbench.cnf');
  await writeFile(config, login.join(''));
  return (await promisify(execFile)('sysbench', [`--config-file=${config}`, ...args])).stdout;
}
