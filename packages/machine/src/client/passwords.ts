/** Rotates the database passwords of an application on this machine, which are stored in the state folder. */
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileSafely } from '@holdfast/base/files';
import { untilApplied, type PasswordRotation } from '@holdfast/client/database';
import { connectionUrl, probeDatabase, type DatabaseProbeResult } from '@holdfast/mariadb';
import {
  activateNextValues,
  PREVIOUS_PREFIX,
  generateNextValues,
  GROUP_CERTIFICATE,
  keepsCertificate,
  NEXT_PREFIX,
  replaceValue,
  revokeOldValues,
  type AccountFiles,
  type FileChanges,
} from '@holdfast/mariadb-ha/accounts';
import { adminUser } from '@holdfast/mariadb/accounts';
import { isDatabaseServer } from '../platform/processes/process-record.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';

/** How long the servers may take to apply a step, and one server to respond, in ms. */
const FOLLOW_TIMEOUT = 60_000;
const ANSWER_TIMEOUT = 2_000;
const POLL_INTERVAL = 100;

export interface MachinePasswordsOptions {
  readonly state: StateFolder;
  readonly topology: string;
  readonly signal: AbortSignal;
}

export class MachinePasswords implements PasswordRotation {
  readonly #options: MachinePasswordsOptions;

  constructor(options: MachinePasswordsOptions) {
    this.#options = options;
  }

  async begin(): Promise<void> {
    await this.#write(generateNextValues(await this.#files()));
    const next = (await this.#files())[NEXT_PREFIX + adminUser];
    if (next !== undefined) await this.#everyServer(({ answers }) => answers, next);
  }

  async use(): Promise<void> {
    await this.#write(activateNextValues(await this.#files()));
  }

  async end(): Promise<void> {
    const before = (await this.#files())[PREVIOUS_PREFIX + adminUser];
    await this.#write(revokeOldValues(await this.#files()));
    if (before !== undefined) await this.#everyServer((answer) => !answer.answers && answer.refused, before);
  }

  async replace(user: string): Promise<void> {
    const before = (await this.#files())[user] ?? '';
    await this.#write(replaceValue(user));
    await this.#everyServer((answer) => !answer.answers && answer.refused, before, user);
  }

  get #folder(): string {
    return join(this.#options.state.generated, 'database');
  }

  async #files(): Promise<AccountFiles> {
    const { topology } = this.#options;
    const all = await readdir(this.#folder);
    const names = all.filter((name) => !(keepsCertificate(topology) && name === GROUP_CERTIFICATE));
    const read = async (name: string): Promise<[string, string]> => [
      name,
      await readFile(join(this.#folder, name), 'utf8'),
    ];
    return Object.fromEntries(await Promise.all(names.map(read)));
  }

  async #write(changes: FileChanges): Promise<void> {
    for (const [name, value] of Object.entries(changes))
      await (value === null
        ? rm(join(this.#folder, name), { force: true })
        : writeFileSafely(join(this.#folder, name), value));
  }

  /** By default it logs in as the administrator, whose password is the last one that a server changes. */
  async #everyServer(
    isSo: (answer: DatabaseProbeResult) => boolean,
    password: string,
    user = adminUser,
  ): Promise<void> {
    const limit = AbortSignal.any([this.#options.signal, AbortSignal.timeout(FOLLOW_TIMEOUT)]);
    const lateServers = async (): Promise<string[]> => {
      const records = (await ownRunningProcesses(this.#options.state)).map(({ record }) => record);
      const late = await Promise.all(
        records
          .filter(({ id }) => isDatabaseServer(id))
          .map(async ({ id, host, port }) => {
            const url = connectionUrl({ user, password, host, port });
            return isSo(await probeDatabase(url, ANSWER_TIMEOUT, limit)) ? [] : [id];
          }),
      );
      return late.flat();
    };
    await untilApplied(lateServers, limit, POLL_INTERVAL);
  }
}
