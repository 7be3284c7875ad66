/** Gives both topologies each kind of bad volume and lease, with real servers under writes. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '@holdfast/testing/command';
import { assertKept } from './kept-writes.ts';
import { ALL, blocked, rolesOf } from './roles.ts';
import { underWrites } from './under-writes.ts';
import {
  prepareForeign,
  redundant,
  spoilLease,
  spoilVolume,
  takeSnapshot,
  VOLUME_FAULTS,
  whileDown,
} from './volumes.ts';

const TOPOLOGIES = [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const;

for (const [topology, differences] of TOPOLOGIES) {
  test(`${topology} recovers from each bad volume of the primary when the standby crashes with it`, () =>
    underWrites(async (database, writers) => {
      await prepareForeign(database);
      await redundant(database);
      for (const id of ALL) {
        await whileDown(database, [id], () => takeSnapshot(database, id));
        await redundant(database);
      }
      for (const fault of VOLUME_FAULTS) {
        const { primary, standby } = await rolesOf(database);
        await whileDown(database, [primary, standby], () => spoilVolume(database, primary, fault));
        await writers.goOn();
      }
      await writers[Symbol.asyncDispose]();
      await assertKept(database, writers.writes);
    }, differences));

  test(`${topology} survives a lost, older or corrupt lease, and stops when a volume is lost with it`, () =>
    underWrites(async (database, writers) => {
      const { standby } = await rolesOf(database);
      await whileDown(database, ALL, () => takeSnapshot(database, 'lease'));
      await writers.goOn();
      await database.want(standby);
      for (const fault of ['empty', 'older', 'corrupt'] as const)
        for (const crashed of [[], ALL]) {
          await redundant(database);
          await whileDown(database, crashed, () => spoilLease(database, fault));
          await writers.goOn();
        }
      await writers[Symbol.asyncDispose]();
      await redundant(database);
      await whileDown(database, ALL, () =>
        Promise.all([spoilLease(database, 'empty'), spoilVolume(database, 'db-1', 'empty')]),
      );
      await blocked(database, /db-1: empty; db-2: \S+\d; db-3: \S+\d/);
      await database.want('db-2');
      await assertKept(database, writers.writes);
    }, differences));
}

test('a member whose volume is emptied while its server runs is re-cloned', () =>
  underWrites(async (database, writers) => {
    for (const role of ['standby', 'primary'] as const) {
      const id = (await rolesOf(database))[role];
      await spoilVolume(database, id, 'empty');
      await until(
        () => `${id} has data again: ${database.logs()}`,
        () => existsSync(join(database.folder, id, 'data', 'ibdata1')),
      );
      await writers.goOn();
    }
    await writers[Symbol.asyncDispose]();
    await assertKept(database, writers.writes);
  }));

test('the data that each clone has replaced is kept', () =>
  underWrites(async (database) => {
    await prepareForeign(database);
    const { third } = await rolesOf(database);
    let log = '';
    for (const fault of ['foreign', 'corrupt'] as const) {
      await whileDown(database, [third], () => spoilVolume(database, third, fault));
      await redundant(database);
      log += database.agents.get(third)?.output() ?? '';
    }
    const kept = (await readdir(join(database.folder, third))).filter((name) => name.startsWith('data.'));
    assert.deepEqual(kept.toSorted(), ['data.replaced', 'data.replaced-2'], `${kept.join()}\n${log}`);
  }));
