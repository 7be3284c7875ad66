/**
 * Programs that use a driver with its default settings, and never retry. Each worker repeats a transaction of two rows, and prints its
 * number with `ok`, or with `error` and the code. It stops when the file in `STOP` exists.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { installDrivers } from '../../../scripts/set-up.ts';

const PROGRAMS = join(import.meta.dirname, 'programs');
const run = promisify(execFile);
export const WORKERS = 4;
export const WORK_TABLE =
  'CREATE TABLE work (id INT AUTO_INCREMENT PRIMARY KEY, client VARCHAR(20), n INT, half INT)';

export interface Driver {
  readonly name: string;
  readonly command: readonly string[];
  /** Each worker is a process of its own. */
  readonly forks?: boolean;
}

export const MYSQL2: Driver = { name: 'mysql2', command: [process.execPath, join(PROGRAMS, 'mysql2.mjs')] };

/** Fills the caches of Maven and Go, because a test's sandbox has no network. */
export async function fetchDrivers(): Promise<void> {
  installDrivers();
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-drivers-'));
  await allDrivers(folder.path);
}

/** Builds the programs that need it. That takes Maven, a JDK and Go. */
export async function allDrivers(folder: string): Promise<Driver[]> {
  const copy = [
    'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies',
    `-DoutputDirectory=${folder}`,
  ];
  await run('mvn', ['--batch-mode', '--quiet', ...copy], { cwd: PROGRAMS });
  await run('javac', ['-cp', join(folder, '*'), '-d', folder, join(PROGRAMS, 'Client.java')]);
  await run('go', ['build', '-buildvcs=false', '-o', join(folder, 'client')], { cwd: PROGRAMS });
  const java = ['java', '-XX:TieredStopAtLevel=1', '-cp', `${folder}:${join(folder, '*')}`, 'Client'];
  return [
    MYSQL2,
    ...['pdo', 'mysqli'].map((name) => ({
      name,
      command: ['php', join(PROGRAMS, 'client.php')],
      forks: true,
    })),
    { name: 'pymysql', command: ['/usr/bin/python3', join(PROGRAMS, 'client.py')], forks: true },
    { name: 'rails', command: ['ruby', join(PROGRAMS, 'client.rb')] },
    { name: 'jdbc-mariadb', command: [...java, 'mariadb'] },
    { name: 'jdbc-mysql', command: [...java, 'mysql'] },
    { name: 'go', command: [join(folder, 'client')] },
  ];
}

export interface Failure {
  readonly n: number;
  readonly text: string;
}

export class RunningDriver {
  readonly name: string;
  readonly committed: number[] = [];
  readonly failures: Failure[] = [];
  readonly ended: Promise<unknown>;
  /** The number of commits that each worker had at `mark`. */
  readonly #sinceMark = Array.from({ length: WORKERS }, () => 0);
  #lastCommit = performance.now();
  /** The most ms between two commits since `mark`. */
  longestPause = 0;
  output = '';

  /** @param rate the transactions per second that are offered */
  constructor(
    { name, command: [program = '', ...args], forks }: Driver,
    url: string,
    rate: number,
    stopFile: string,
  ) {
    this.name = name;
    const shared = {
      DATABASE_URL: url,
      CLIENT: name,
      WORKERS: String(WORKERS),
      PAUSE: String(WORKERS / rate),
      STOP: stopFile,
    };
    const children = Array.from({ length: forks ? WORKERS : 1 }, (_, worker) => {
      const child = spawn(program, args, {
        env: { ...process.env, ...shared, WORKER: String(worker) },
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      createInterface(child.stdout).on('line', (line) => this.#note(line));
      child.stderr.on('data', (text: Buffer) => (this.output = (this.output + String(text)).slice(-2_000)));
      return once(child, 'close');
    });
    this.ended = Promise.all(children);
  }

  #note(line: string): void {
    const [, n, outcome = ''] = /^(\d+) (ok$|error .*)/.exec(line) ?? [];
    if (n === undefined) return;
    if (outcome !== 'ok') {
      this.failures.push({ n: Number(n), text: outcome });
      return;
    }
    this.committed.push(Number(n));
    this.longestPause = Math.max(this.longestPause, performance.now() - this.#lastCommit);
    this.#lastCommit = performance.now();
    this.#sinceMark[Number(n) % WORKERS] = (this.#sinceMark[Number(n) % WORKERS] ?? 0) + 1;
  }

  mark(): void {
    this.#sinceMark.fill(0);
    this.longestPause = 0;
  }

  /** Whether every worker has committed several times since `mark`. */
  get isWorking(): boolean {
    return this.#sinceMark.every((count) => count >= 3);
  }
}
