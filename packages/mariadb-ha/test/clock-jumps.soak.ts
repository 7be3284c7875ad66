/**
 * Uses libfaketime to make the wall clock jump for some members' agents and servers, as when a machine's clock is set.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { requireProgram } from '@holdfast/base/processes';
import { connectionOptions } from '@holdfast/mariadb';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';

/** These are in seconds. A month is longer than servers keep their binary logs. */
const HOUR = 3_600;
const MONTH = 30 * 24 * HOUR;
/** Longer than the lease lasts without a renewal, in ms. */
const LONG = 4_000;

class Clocks implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'holdfast-clocks-'));
  readonly #library = execFileSync('faketime', ['-m', '-f', '+0', 'printenv', 'LD_PRELOAD'], {
    encoding: 'utf8',
  }).trim();

  /**
   * Returns the environment of a member's agent. The agent passes only PATH to its server, so a wrapper script on PATH
   * sets it there.
   */
  envOf(id: string): Record<string, string> {
    const { PATH = '' } = process.env;
    const own = join(this.#folder, id);
    mkdirSync(own, { recursive: true });
    this.#write(id, 0);
    const faked = {
      LD_PRELOAD: this.#library,
      FAKETIME_TIMESTAMP_FILE: join(own, 'offset'),
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
      FAKETIME_FORCE_MONOTONIC_FIX: '0',
    };
    const variables = Object.entries(faked).map(([name, value]) => `${name}='${value}'`);
    const script = `#!/bin/sh\n${variables.join(' ')} exec '${requireProgram('mariadbd', PATH)}' "$@"\n`;
    writeFileSync(join(own, 'mariadbd'), script, { mode: 0o755 });
    return { ...faked, PATH: `${own}:${PATH}` };
  }

  /** Resolves when the member's server shows a time that is `offset` seconds ahead. */
  async set(database: ReplicatedDatabase, id: string, offset: number): Promise<void> {
    this.#write(id, offset);
    await using server = await createConnection(connectionOptions(database.url(id)));
    await until(`the clock of ${id} has jumped`, async () => {
      const [[row]] = await server.query<RowDataPacket[]>('SELECT UNIX_TIMESTAMP() AS now');
      return Math.abs(Number(row?.['now']) - Date.now() / 1000 - offset) < HOUR / 2;
    });
  }

  #write(id: string, offset: number): void {
    const file = join(this.#folder, id, 'offset');
    writeFileSync(`${file}.new`, `${offset < 0 ? '' : '+'}${offset}\n`);
    renameSync(`${file}.new`, file);
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true });
  }
}

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`with ${topology} clock jumps neither cause nor prevent a failover`, async (t) => {
    using clocks = new Clocks();
    await keepsWrites(
      async (database, writers) => {
        await database.complete();
        const { epoch, primary, standby } = await database.healthy();
        const first = primary ?? '';
        const second = standby?.id ?? '';
        for (const [id, offset] of [
          [first, MONTH],
          [first, -HOUR],
          [second, MONTH],
          [second, -2 * HOUR],
        ] as const) {
          await clocks.set(database, id, offset);
          t.diagnostic(
            `${id} by ${offset} s: writes waited for ${Math.round(await writers.longestPause(LONG))} ms`,
          );
          await writers.goOn();
        }
        assert.equal((await database.healthy()).epoch, epoch, database.logs());
        // A frozen member can be detected only by a timeout.
        const frozen = [database.serverOf(first), database.agents.get(first)?.pid ?? assert.fail()];
        for (const pid of frozen) process.kill(pid, 'SIGSTOP');
        await database.changed(epoch);
        await writers.goOn();
        for (const pid of frozen) process.kill(pid, 'SIGCONT');
      },
      { ...differences, envOf: (id) => clocks.envOf(id) },
    );
  });
