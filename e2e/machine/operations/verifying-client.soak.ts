/** From 11.4 on, MariaDB's client requires TLS and verifies the server. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { newerMariadb } from '@holdfast/testing/second-mariadb';
import { services } from '@holdfast/testing/services';
import { urlOf } from './database.ts';

test("MariaDB 11.8's client connects with its defaults through the SQL proxy, and not without it", async () => {
  await using app = await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: replication, instances: 2, memory: 32Mi }
`);
  await app.must('up', '--detach');
  const client = join((await newerMariadb()).tools, 'mariadb');
  const status = async (url: string): Promise<string> => {
    const { port, user, password } = parseConnectionUrl(url);
    // The client skips the verification for 127.0.0.1, but not for another spelling of it.
    // It also skips it if the password is only in the environment.
    await app.write('client.cnf', `[client]\npassword=${password}\n`);
    const args = [
      `--defaults-file=${join(app.path, 'client.cnf')}`,
      '--host=127.1',
      `--port=${port}`,
      `--user=${user}`,
      '--execute=status',
    ];
    return (await promisify(execFile)(client, args)).stdout;
  };
  const proxied = (await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL')).stdout.trim();
  assert.match(await status(proxied), /SSL:\s+Cipher in use/);
  await assert.rejects(status(await urlOf(app, 'web')), /ERROR 2026/);
});
