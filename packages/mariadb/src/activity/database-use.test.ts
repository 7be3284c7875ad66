import assert from 'node:assert/strict';
import { test } from 'node:test';
import { databaseUse, type ProcessListEntry, type ServerCounters } from './database-use.ts';

const BEFORE: ServerCounters = {
  at: 0,
  statements: 100,
  commits: 10,
  lockWaits: 0,
  refused: 0,
  mostConnections: 151,
};
const AFTER = { ...BEFORE, at: 2_000, statements: 500, commits: 30, lockWaits: 6_000 };

function connection(statement: string, more: Partial<ProcessListEntry> = {}): ProcessListEntry {
  return { command: 'Query', state: '', time: 0, statement, inTransaction: false, ...more };
}

test('connections are classified by what they wait for', () => {
  const look = [
    connection('', { command: 'Sleep' }),
    connection('', { command: 'Sleep', inTransaction: true }),
    connection('/* list */ SELECT 1'),
    connection('SELECT 2', { inTransaction: true }),
    connection('COMMIT'),
    connection('COMMIT', { state: 'Waiting for semi-sync ACK from slave' }),
  ];
  const { busiest: _, ...use } = databaseUse([look, look], BEFORE, AFTER);
  assert.deepEqual(use, {
    connections: 6,
    active: 4,
    held: 1,
    committing: 1,
    acknowledging: 1,
    reading: 1,
    locked: 3,
    statements: 200,
    commits: 10,
    refused: 0,
    mostConnections: 151,
  });
});

test("a statement's duration is estimated from its sampled ages, even if most samples are late", () => {
  const timeOf = (ages: readonly number[]): number | undefined => {
    const looks = ages.map((time) => [connection(`SELECT ${time}`, { time })]);
    return databaseUse(looks, BEFORE, AFTER).busiest?.time;
  };
  assert.equal(timeOf(Array.from({ length: 100 }, (_, age) => age)), 100);
  assert.equal(timeOf([3, 27, 28, 29, 30, 30, 30, 30]), 40);
});
