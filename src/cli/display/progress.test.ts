import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { HEALTHY, service } from '../../../test/support/statuses.ts';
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
    String(stream.read()),
    '  web: at 10 %\n  web: To continue: holdfast rollout promote web --context prod\n  web: at 50 %\n',
  );
});
