import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServerState } from './server-state.ts';
import { ServerWatch } from './server-watch.ts';

/** A server whose probe results the test supplies. */
class Asked {
  readonly #end = new AbortController();
  #questions: ((answer: ServerState | undefined) => void)[] = [];
  changes = 0;
  readonly watch = new ServerWatch(
    () => new Promise((resolve) => this.#questions.push(resolve)),
    () => (this.changes += 1),
    this.#end.signal,
  );

  async question(): Promise<void> {
    while (this.#questions.length === 0) await new Promise(setImmediate);
  }

  /** Responds to the next probe, once it arrives. */
  async answer(answer: ServerState | undefined): Promise<void> {
    await this.question();
    this.#questions.shift()?.(answer);
    await new Promise(setImmediate);
  }

  end(): void {
    this.#end.abort();
  }
}

test('a server is starting until it responds, and its problem is reported', async () => {
  const asked = new Asked();
  assert.deepEqual(asked.watch.state, { state: 'starting' });
  await asked.answer({ state: 'unready', problem: 'refused' });
  assert.deepEqual(asked.watch.state, { state: 'starting', problem: 'refused' });
  await asked.answer({ state: 'ready' });
  assert.deepEqual(asked.watch.state, { state: 'ready' });
  assert.equal(asked.changes, 2);
  asked.end();
});

test('after the desired settings change, only later probes count', async () => {
  const asked = new Asked();
  await asked.answer({ state: 'ready' });
  assert.deepEqual(asked.watch.state, { state: 'ready' });
  asked.watch.reset();
  assert.deepEqual(asked.watch.state, { state: 'starting' });
  await asked.question();
  asked.watch.reset();
  await asked.answer({ state: 'ready' });
  assert.deepEqual(asked.watch.state, { state: 'starting' });
  await asked.answer({ state: 'ready' });
  assert.deepEqual(asked.watch.state, { state: 'ready' });
  asked.end();
});

test('probing pauses while no server runs, until the watch is reset', async () => {
  const asked = new Asked();
  await asked.answer(undefined);
  assert.equal(asked.changes, 0);
  asked.watch.reset();
  await asked.answer({ state: 'ready' });
  assert.deepEqual(asked.watch.state, { state: 'ready' });
  asked.end();
});

test('probeNow waits for a probe that starts after it, also when the server was unready', async () => {
  const asked = new Asked();
  await asked.answer({ state: 'ready' });
  for (const state of ['unready', 'ready'] as const) {
    const seen = asked.watch.probeNow().then(() => asked.watch.state);
    await asked.answer({ state });
    assert.deepEqual(await seen, { state });
  }
  asked.end();
});
