import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { HEALTHY, service } from '@holdfast/engine/testing/statuses';
import { Progress } from './progress.ts';

test("without a terminal, each of a canary's steps and pauses is printed once", () => {
  const stream = new PassThrough();
  const progress = new Progress(stream as unknown as NodeJS.WriteStream, ' --context prod', () => []);
  const traffic = { instances: [], requests: 0, errors: 0 };
  for (const [state, share, message] of [
    ['serving', 10, 'at 10 %'],
    ['serving', 10, 'at 10 %, a second later'],
    ['paused', 10, 'To continue: holdfast rollout promote web'],
    ['serving', 50, 'at 50 %'],
  ] as const) {
    const rollout = {
      state,
      share,
      message,
      steps: [10, 50],
      since: 0,
      stage: '',
      stable: traffic,
      canary: traffic,
    };
    progress.show({ ...HEALTHY, services: [{ ...service('web', {}), rollout }] });
  }
  assert.equal(
    String(stream.read(stream.readableLength)),
    '  web: at 10 %\n  web: To continue: holdfast rollout promote web --context prod\n  web: at 50 %\n',
  );
});

test('every verdict is printed once, also on a terminal and after the canary has ended, but none of an earlier release', () => {
  const stream = Object.assign(new PassThrough(), { isTTY: true, columns: 80 });
  const progress = new Progress(stream as unknown as NodeJS.WriteStream, '', () => []);
  const earlier = [{ share: 10, since: 1, outcome: 'passed', reason: 'earlier' }] as const;
  const own = [
    { share: 10, since: 2, outcome: 'unjudged', reason: 'too little traffic' },
    { share: 100, since: 3, outcome: 'passed', reason: 'figures' },
  ] as const;
  for (const verdicts of [earlier, own, own])
    progress.show({ ...HEALTHY, services: [{ ...service('web', {}), verdicts }] });
  assert.deepEqual(String(stream.read(stream.readableLength)).match(/web: [\w %:]+/g), [
    'web: the step at 10 % was not judged: too little traffic',
    'web: the step at 100 % passed: figures',
  ]);
});
