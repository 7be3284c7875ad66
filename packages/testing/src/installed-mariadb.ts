/** A folder for PATH whose MariaDB a test can replace while servers run, as a package manager would. */
import { mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { newerMariadb, secondMariadb } from './second-mariadb.ts';

/** 10.11 is the system's. The package of 11.4 has no `mariadb-upgrade`. */
export type Series = '10.11' | '11.4' | '11.8';
export const ALL_SERIES: readonly Series[] = ['10.11', '11.4', '11.8'];

export class InstalledMariadb implements AsyncDisposable {
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
  }

  static async create(series: Series): Promise<InstalledMariadb> {
    const installed = new InstalledMariadb(await mkdtemp(join(tmpdir(), 'holdfast-installed-')));
    await installed.install(series);
    return installed;
  }

  get path(): string {
    return `${this.folder}:${process.env['PATH'] ?? ''}`;
  }

  async install(series: Series): Promise<void> {
    await rm(this.folder, { recursive: true });
    await mkdir(this.folder);
    if (series === '11.4') await this.#second();
    if (series === '11.8') await this.#newer();
  }

  async #second(): Promise<void> {
    const [bin = '', scripts = ''] = await secondMariadb();
    await symlink(join(bin, 'mariadbd'), join(this.folder, 'mariadbd'));
    await this.script(
      'mariadb-install-db',
      `exec "${scripts}/mariadb-install-db" "$@" --basedir="${dirname(bin)}"`,
    );
  }

  async #newer(): Promise<void> {
    const { server, tools } = await newerMariadb();
    for (const from of [server, tools])
      for (const name of await readdir(from)) await symlink(join(from, name), join(this.folder, name));
    const usr = join(dirname(server), 'root', 'usr');
    const libraries = join(usr, 'lib', 'x86_64-linux-gnu');
    // Called by its bare name, mariadb-upgrade looks for its helpers in PATH.
    for (const name of ['mariadb-upgrade', 'mariadb-check'])
      await this.script(
        name,
        `exec "${libraries}/ld-linux-x86-64.so.2" --library-path "${libraries}" --argv0 ${name} "${usr}/bin/${name}" "$@"`,
      );
  }

  /** Adds a program, or replaces one that is a script. */
  async script(name: string, body: string): Promise<void> {
    await writeFile(join(this.folder, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}
