import assert from 'node:assert/strict';
import { test } from 'node:test';
import { observedBackup, POD_IS_WAITING } from '@holdfast/backup/status';
import { reportText } from '@holdfast/backup/testing';
import type { Rollout } from '@holdfast/kubernetes/deploy';
import type { CommandContext } from '../command.ts';
import { checkStore } from './check-store.ts';

async function outcome(
  store: 'new' | 'unchanged',
  ...reports: object[]
): Promise<[code: number, lastLine: string | undefined]> {
  const lines: string[] = [];
  const rollout = { pace: 1, status: () => Promise.resolve({ backup: reports.shift() }) };
  const stderr = { write: (text: string) => lines.push(text.trim()) };
  const context = { stderr, env: {}, interrupted: new AbortController().signal };
  const code = await checkStore(store, rollout as unknown as Rollout, context as unknown as CommandContext);
  assert.deepEqual(reports, []);
  return [code, lines.at(-1)];
}

test("deploy waits for the new backup pod, not for the old one's report, and fails if the store refuses it", async () => {
  const to = 's3://new';
  const facts = { to, startedAt: 0, problem: undefined, isGone: true };
  const between = observedBackup(reportText({ state: 'ready', to: 's3://old' }, 1e6), facts, 1e6);
  const withoutNode = { state: 'failed', problem: `${POD_IS_WAITING}: it cannot be scheduled` };
  assert.deepEqual(await outcome('new', between, withoutNode, { state: 'ready' }), [
    0,
    `backup: ${withoutNode.problem}`,
  ]);
  assert.deepEqual(await outcome('new', between, { state: 'failed', problem: 'NoSuchBucket' }), [
    1,
    'The release is live, but it is not backed up: NoSuchBucket',
  ]);
});

test('a repeated deploy fails until the store has worked, and does not depend on it afterwards', async () => {
  const refused = { state: 'failed', problem: 'NoSuchBucket' };
  assert.equal((await outcome('unchanged', refused, refused))[0], 1);
  for (const report of [{ ...refused, until: 1 }, { state: 'starting' }, { state: 'ready', until: 1 }])
    assert.deepEqual(await outcome('unchanged', report), [0, undefined]);
});
