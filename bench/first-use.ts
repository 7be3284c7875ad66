/** Measures `init` on a Compose project and the filling of a new volume, at the usual size and at ten times that. It needs `busybox`. */
import { execFile } from 'node:child_process';
import { mkdir, mkdtempDisposable, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { FILL_SCRIPT } from '@holdfast/kubernetes/testing';
import { program } from '@holdfast/testing/programs';
import type { Bench } from './bench.ts';
import { FACTOR, Growth } from './growth.ts';
import { childrenCpuSeconds } from './process-cost.ts';

const SERVICES = 5;
const FILES = 1_000;
const RUNS = 3;
const run = promisify(execFile);

export const firstUse: Bench = {
  title:
    'init with ten times the Compose services, and filling a volume with ten times the files, against cp -a',
  async run(progress) {
    const growth = new Growth(childrenCpuSeconds, progress);
    for (const factor of [1, FACTOR]) {
      await using root = await mkdtempDisposable(join(tmpdir(), 'holdfast-first-use-'));
      const cwd = join(root.path, 'shop');
      await writeProject(cwd, factor * SERVICES);
      const init = async (): Promise<unknown> => {
        await rm(join(cwd, 'holdfast.yaml'), { force: true });
        return run(process.execPath, [program, 'init', '--offline'], { cwd });
      };
      await growth.measure('init', init, RUNS);
      for (const [layout, folders] of Object.entries({ nested: 20, flat: 0 })) {
        const image = join(root.path, layout);
        for (let n = 0; n < factor * FILES; n++)
          await write(join(image, folders === 0 ? '' : `d${n % folders}`, `${n}.png`), 'x'.repeat(8_000));
        let volumes = 0;
        const into =
          (command: string, ...args: string[]) =>
          async (): Promise<unknown> => {
            const volume = `${image}-${volumes++}`;
            await mkdir(volume);
            return run(command, [...args, image, volume]);
          };
        await run('sync', ['-f', image]);
        await growth.measure(`fill.${layout}`, into('busybox', 'sh', '-c', FILL_SCRIPT, 'fill'), RUNS);
        await growth.measure(`cp.${layout}`, into('sh', '-c', 'cp -a "$0/." "$1" && sync -f "$1"'), RUNS);
      }
    }
    return growth.measurements('first-use');
  },
};

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text);
}

/** Each service has its own sources and volume, and names the database and its neighbour in its variables. */
async function writeProject(folder: string, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, n) => `s${n}`);
  const services = names.map((name, n) => {
    const environment = {
      DB_HOST: 'db',
      DB_USER: 'shop',
      DB_PASSWORD: 'hunter2',
      NEXT: `http://s${(n + 1) % count}:3000`,
    };
    const ports = n === 0 ? { ports: ['8080:3000'] } : {};
    return [
      name,
      { build: `./${name}`, ...ports, environment, volumes: [`${name}:/data`], depends_on: ['db'] },
    ];
  });
  const login = { MARIADB_DATABASE: 'shop', MARIADB_USER: 'shop', MARIADB_PASSWORD: 'hunter2' };
  const compose = {
    services: { ...Object.fromEntries(services), db: { image: 'mariadb:11.8', environment: login } },
    volumes: Object.fromEntries(names.map((name) => [name, null])),
  };
  await write(join(folder, 'compose.yaml'), stringify(compose));
  for (const name of names) {
    await write(
      join(folder, name, 'Dockerfile'),
      'FROM node:26\nCOPY . .\nEXPOSE 3000\nCMD ["node", "0.js"]\n',
    );
    for (let n = 0; n < 100; n++) await write(join(folder, name, `${n}.js`), 'export {};\n'.repeat(200));
  }
}
