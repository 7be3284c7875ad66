/** Debian's build of the CNCF Distribution registry, with a login. Unlike `registry.ts`, it accepts pushes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheFolder, runScript } from '../../../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';

export const USER = 'pusher';
export const PASSWORD = 'push-5eCret';
/** The bcrypt hash of the password. */
const HASH = '$2b$04$vEEn6Xsq78MNd.n8iFNZWe9KzdHLtv7hQmHG/4JK52eH.hql4IT/y';
/** The package is only unpacked, because installing it would start a registry on every interface. */
const UNPACK =
  'cd "$1" && apt-get download docker-registry && dpkg-deb -x docker-registry_*.deb deb && mv deb/usr/bin/docker-registry "$2"';

/** @param host the address to listen on, with its port */
export async function startDistribution(
  host: string,
  folder: string,
  { hasLogin = true } = {},
): Promise<AsyncDisposable> {
  const program = join(cacheFolder(process.env), 'docker-registry');
  if (!existsSync(program))
    await runScript('sh', ['-c', UNPACK, 'sh', folder, program], { env: process.env, timeoutMs: 120_000 });
  const passwords = join(folder, 'htpasswd');
  const config = join(folder, 'registry.json');
  await writeFile(passwords, `${USER}:${HASH}\n`);
  await writeFile(
    config,
    JSON.stringify({
      version: '0.1',
      storage: { filesystem: { rootdirectory: join(folder, 'registry') } },
      ...(hasLogin ? { auth: { htpasswd: { realm: 'holdfast-test', path: passwords } } } : {}),
      http: { addr: host },
    }),
  );
  const server = spawn('setpriv', ['--pdeathsig=KILL', program, 'serve', config], {
    env: { PATH: process.env['PATH'] },
    stdio: 'ignore',
  });
  const ended = once(server, 'close');
  await until('the registry listens', 20_000, () =>
    fetch(`http://${host}/v2/`).then(
      ({ status }) => status === (hasLogin ? 401 : 200),
      () => false,
    ),
  );
  return {
    async [Symbol.asyncDispose]() {
      server.kill();
      await ended;
    },
  };
}
