import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_BATCH_CHARACTERS, MAX_QUEUED } from '../limits.ts';
import { AppendQueue, QueueFull, type Submission } from './append-queue.ts';

function submissions(count: number, payload = ''): Submission[] {
  return Array.from({ length: count }, (_, index) => ({ log: 'orders', key: String(index), payload }));
}

test('a full queue rejects a whole request, never a part', () => {
  const queue = new AppendQueue();
  void queue.add(submissions(MAX_QUEUED - 1));
  assert.throws(() => queue.add(submissions(2)), QueueFull);
  assert.equal(queue.length, MAX_QUEUED - 1);
  const taken = queue.take(10);
  void queue.add(submissions(11));
  assert.throws(() => queue.add(submissions(1)), QueueFull);
  queue.putBack(taken);
  assert.deepEqual(queue.take(10), taken, 'those that were put back come first');
});

test('a batch is no longer than a statement may be, and never empty', () => {
  const queue = new AppendQueue();
  void queue.add(submissions(3, 'x'.repeat(MAX_BATCH_CHARACTERS / 2)));
  void queue.add(submissions(1, 'x'.repeat(MAX_BATCH_CHARACTERS * 2)));
  assert.deepEqual([queue.take(100).length, queue.take(100).length, queue.take(100).length], [2, 1, 1]);
});
