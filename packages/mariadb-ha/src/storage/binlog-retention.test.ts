import assert from 'node:assert/strict';
import { test } from 'node:test';
import { binlogFileSize, oldestBinlogToKeep, type Binlog } from './binlog-retention.ts';

const MIB = 1_048_576;
const GIB = 1_024 * MIB;

function logs(count: number, size = 50 * MIB): Binlog[] {
  return Array.from({ length: count }, (_, index) => ({ name: `binlog.${index + 1}`, size }));
}

test('files are a small part of the volume, between 1 and 64 MiB', () => {
  assert.deepEqual(
    [0, GIB, 10 * GIB, 250 * GIB].map((size) => binlogFileSize(size) / MIB),
    [1, 5, 51, 64],
  );
});

test('the oldest logs are purged until the rest fits into a fifth of the volume', () => {
  const volume = { size: 10 * GIB, free: 7 * GIB };
  assert.equal(oldestBinlogToKeep([], volume), undefined);
  assert.equal(oldestBinlogToKeep(logs(40), volume), undefined);
  assert.equal(oldestBinlogToKeep(logs(45), volume), 'binlog.6');
});

test('on a volume that fills up the logs keep a third of the space that is left', () => {
  assert.equal(oldestBinlogToKeep(logs(20), { size: 10 * GIB, free: 500 * MIB }), 'binlog.11');
  assert.equal(oldestBinlogToKeep(logs(10), { size: 10 * GIB, free: 1_000 * MIB }), undefined);
});

test('small logs stay even on a full volume, since purging them would gain nothing', () => {
  assert.equal(oldestBinlogToKeep(logs(5, MIB), { size: 10 * GIB, free: 0 }), undefined);
});

test('the current file stays, however large it is', () => {
  assert.equal(oldestBinlogToKeep(logs(1, GIB), { size: GIB, free: 0 }), undefined);
  assert.equal(oldestBinlogToKeep(logs(3, GIB), { size: 3 * GIB, free: 0 }), 'binlog.3');
});
