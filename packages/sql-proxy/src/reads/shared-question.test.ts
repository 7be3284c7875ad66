import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SharedQuestion } from './shared-question.ts';

test('callers share the next question, never the one in flight, also when that one fails', async () => {
  const sent: PromiseWithResolvers<string>[] = [];
  const question = new SharedQuestion(() => {
    const answer = Promise.withResolvers<string>();
    sent.push(answer);
    return answer.promise;
  });
  const first = assert.rejects(question.ask(), /lost/);
  const later = Promise.all([question.ask(), question.ask()]);
  assert.equal(sent.length, 1);
  sent[0]?.reject(new Error('lost'));
  await first;
  await setImmediate();
  const last = question.ask();
  sent[1]?.resolve('second');
  assert.deepEqual(await later, ['second', 'second']);
  await setImmediate();
  sent[2]?.resolve('third');
  assert.deepEqual([await last, sent.length], ['third', 3]);
});
