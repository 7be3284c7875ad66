import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import type { Status } from '@holdfast/engine/status';
import type { ActiveDrill } from './fault.ts';
import { scale } from './scale.ts';

/** Drills a service that has its most instances. @param follows whether it gets the number that is asked for */
async function drilled(follows: boolean): Promise<{ done: string[]; problem: string | undefined }> {
  const done: string[] = [];
  const web = { name: 'web', wanted: 3, ready: 3, instances: [] };
  const status = { state: 'ready', services: [web], database: {} };
  const control = {
    status: () => Promise.resolve(follows ? { ...status, services: [{ ...web, ready: 2 }] } : status),
    scale: ({ web: count }: { web: number }) => {
      done.push(`scale ${count}`);
      return count > 3 ? Promise.reject(new UserError('too many')) : Promise.resolve();
    },
  };
  const rest = { app: { services: [] }, options: [], target: {}, patience: 60_000 };
  const place = { ...rest, status, control, interrupted: new AbortController().signal };
  const problem = await scale(place as unknown as ActiveDrill, (command) => {
    done.push(`lease ${command[1]}`);
    return {
      run: () => {
        done.push('undo');
        return Promise.resolve(0);
      },
      drop: () => void done.push('drop'),
    };
  }).act();
  return { done, problem };
}

test('the undo is registered before the count changes, and dropped when the count is refused', async () => {
  assert.deepEqual(await drilled(true), {
    done: ['lease web=3', 'scale 4', 'drop', 'lease web=3', 'scale 2', 'undo', 'scale 3'],
    problem: undefined,
  });
});

test('the drill fails when the number of instances has stayed the same', async () => {
  assert.equal((await drilled(false)).problem, 'web did not get 2 instances');
});

test('the drill continues until the surplus instance has stopped', () => {
  const { isNoticed = assert.fail() } = scale({ status: { services: [] } } as unknown as ActiveDrill);
  const statusWith = (...states: string[]): Status =>
    ({ services: [{ instances: states.map((state) => ({ state })) }] }) as unknown as Status;
  assert.deepEqual(
    [isNoticed(statusWith('ready', 'leaving')), isNoticed(statusWith('ready'))],
    [false, true],
  );
});
