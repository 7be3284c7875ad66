import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { redoLogProblem, redoLogSize, SMALLEST_REDO_LOG } from './redo-log.ts';

const MIB = 1_048_576;
const GIB = 1_024 * MIB;

test('the redo log is half of the buffer pool, within a tenth of the volume and 2 GiB', () => {
  const of = (memory: number, size: number): number => redoLogSize(memory, { size, free: size }, 0) / MIB;
  assert.deepEqual(
    [
      of(128 * MIB, 10 * GIB),
      of(GIB, 10 * GIB),
      of(8 * GIB, 10 * GIB),
      of(64 * GIB, 500 * GIB),
      of(GIB, 256 * MIB),
    ],
    [96, 512, 1_024, 2_048, 96],
  );
});

test('it grows only into a quarter of the free space, and keeps its size as the volume fills', async () => {
  const bytes = fc.nat(100_000).map((mebibytes) => mebibytes * MIB);
  await fc.assert(
    fc.property(bytes, bytes, bytes, bytes, (memory, used, free, later) => {
      const size = used + free;
      const first = redoLogSize(memory, { size, free }, SMALLEST_REDO_LOG);
      assert.ok(first === SMALLEST_REDO_LOG || first <= free / 4);
      assert.equal(redoLogSize(memory, { size, free: Math.min(later, free) }, first), first);
    }),
  );
});

test('a size from the file may take a quarter of the volume', () => {
  assert.equal(redoLogProblem(GIB, 4 * GIB), undefined);
  assert.match(redoLogProblem(GIB + 1, 4 * GIB) ?? '', /at most 1024M/);
});
