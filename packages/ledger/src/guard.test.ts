import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { CheckpointStore } from './checkpoint-store.ts';
import { parseCheckpoint, signCheckpoint, signingKey } from './checkpoint.ts';
import { LogChanged } from './divergence.ts';
import { CheckpointNotStored, LogGuard } from './guard.ts';
import { MAX_LOG_NAME_LENGTH, MAX_LOGS_ON_KUBERNETES } from './limits.ts';
import type { LogReader } from './log-reader.ts';
import { treeRoot, type GrowingTree } from './merkle/growing-tree.ts';
import { newOrigin } from './origin.ts';
import {
  SAMPLE_KEY,
  SAMPLE_PUBLIC_KEY,
  sampleCheckpoint,
  sampleEntries,
  sampleProofs,
  sampleTree,
} from '../test/sample-log.ts';

const LOG = 'transfers';
const treeOf = (payloads: readonly string[]) => sampleTree(sampleEntries(payloads));

/** A database with one log and a store, both in memory. */
class Installation {
  payloads: string[] = [];
  forgedHead: GrowingTree | undefined;
  readonly notes = new Map<string, string>();
  isStoreDown = false;
  compares = true;
  mostLogs = Infinity;

  readonly reader = {
    heads: () => {
      const tree = this.forgedHead ?? treeOf(this.payloads);
      return Promise.resolve(tree.size === 0 ? [] : [{ log: LOG, size: tree.size, time: 'noon', tree }]);
    },
    proofs: () => sampleProofs(sampleEntries(this.payloads)),
    isSound: () => Promise.resolve(true),
    endsAtHead: () => Promise.resolve(true),
  } as unknown as LogReader;

  guard(): LogGuard {
    const store: CheckpointStore = {
      saveEveryMs: 0,
      saveGapMs: 0,
      mostLogs: this.mostLogs,
      placeOf: (log) => `${log}.checkpoint`,
      load: () => Promise.resolve(new Map(this.notes)),
      replace: (changes) => {
        if (this.isStoreDown) return Promise.reject(new Error('down'));
        if (this.compares && changes.some(({ log, before }) => this.notes.get(log) !== before))
          return Promise.resolve(false);
        for (const { log, after = '' } of changes) this.notes.set(log, after);
        return Promise.resolve(true);
      },
    };
    return new LogGuard(store, 'shop', SAMPLE_KEY);
  }

  /** Like a batch, this appends only to the tree that the guard trusts. */
  append(guard: LogGuard, payload: string): void {
    if (!guard.trusts(LOG, treeOf(this.payloads))) return;
    this.payloads.push(payload);
    guard.note(LOG, treeOf(this.payloads));
  }
}

const ACTIONS = [
  'append',
  'append',
  'append',
  'sign',
  'sign',
  'check',
  'check',
  'save',
  'restart',
  'restore',
  'change',
  'remove',
  'outage',
] as const;
const histories = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(1), fc.nat(9)), {
  minLength: 40,
  maxLength: 80,
});

/** Runs two processes that both believe they lead, and returns any origin under which two histories were signed. */
async function forkIn(history: readonly [(typeof ACTIONS)[number], number, number][], compares: boolean) {
  const app = Object.assign(new Installation(), { compares });
  const guards = [app.guard(), app.guard()];
  const signed: string[] = [];
  const contents = new Map<string, string>();
  for (const [step, [action, at, amount]] of history.entries()) {
    const guard = guards[at] ?? assert.fail();
    const { size } = guard.treeOf(LOG);
    const actions = {
      append: () => app.append(guard, `${step};`),
      sign: async () =>
        size > 0 && signed.push((await guard.sign(LOG, size - (amount % size), app.reader)) ?? assert.fail()),
      check: () => guard.check(app.reader),
      save: () => guard.save(),
      restart: () => (guards[at] = app.guard()),
      restore: () => app.payloads.splice(amount % 4),
      change: () => amount < app.payloads.length && app.payloads.splice(amount, 1, `forged ${step};`),
      remove: () => app.notes.clear(),
      outage: () => (app.isStoreDown = amount < 3),
    };
    await Promise.resolve(actions[action]()).catch((error: unknown) => {
      if (!(error instanceof LogChanged || error instanceof CheckpointNotStored)) throw error;
    });
    if (action !== 'append' && action !== 'change') continue;
    for (let length = 1; length <= app.payloads.length; length += 1)
      contents.set(
        treeRoot(treeOf(app.payloads.slice(0, length))).toString('hex'),
        app.payloads.slice(0, length).join(''),
      );
  }
  const states = signed
    .map(parseCheckpoint)
    .map(({ origin, root }) => ({ origin, text: contents.get(root.toString('hex')) ?? assert.fail() }));
  return states.find((one) =>
    states.some(
      ({ origin, text }) => origin === one.origin && !text.startsWith(one.text) && !one.text.startsWith(text),
    ),
  )?.origin;
}

test('no origin gets two histories, whatever happens to the database, the store and the processes', async () => {
  await fc.assert(
    fc.property(histories, async (history) => (await forkIn(history, true)) === undefined),
    { numRuns: 300 },
  );
});

test('a store that overwrites without comparing is caught', async () => {
  const property = fc.property(histories, async (history) => (await forkIn(history, false)) === undefined);
  await assert.rejects(fc.assert(property, { numRuns: 3_000, endOnFailure: true }), (error: Error) =>
    String(error.cause).includes('returning false'),
  );
});

test('a log that was signed by version 0.2.0 keeps its origin, and each installation gives a new log its own', async () => {
  const keys = [];
  for (const note of [sampleCheckpoint(sampleEntries(['a'])), undefined, undefined]) {
    const app = Object.assign(new Installation(), { payloads: ['a', 'b'] });
    if (note !== undefined) app.notes.set(LOG, note);
    const guard = app.guard();
    await guard.check(app.reader);
    keys.push(await guard.publicKey(LOG));
  }
  assert.equal(keys[0], SAMPLE_PUBLIC_KEY);
  assert.match(String(keys[1]), /^[0-9a-f]{12}\.shop\/transfers\+/);
  assert.equal(new Set(keys).size, 3);
});

test('a stored checkpoint that another key has signed is signed again', async () => {
  const app = Object.assign(new Installation(), { payloads: ['a', 'b'] });
  const own = sampleCheckpoint(sampleEntries(app.payloads));
  app.notes.set(LOG, signCheckpoint(parseCheckpoint(own), signingKey('A'.repeat(43))));
  const guard = app.guard();
  await guard.check(app.reader);
  await guard.save();
  assert.equal(app.notes.get(LOG), own);
});

test('a halt names the lost receipts, also those that were acknowledged after the last checkpoint', async () => {
  const app = new Installation();
  const guard = app.guard();
  for (const payload of 'ab') app.append(guard, payload);
  await guard.save();
  for (const payload of 'cd') app.append(guard, payload);
  Object.assign(app, { payloads: ['a', 'b'], isStoreDown: true });
  await assert.rejects(
    guard.check(app.reader),
    /receipts 3 to 4 are lost, as is every receipt with a time after noon/,
  );
});

test('a head with the right root but a wrong frontier is not trusted', async () => {
  const app = Object.assign(new Installation(), { payloads: ['a', 'b', 'c'] });
  app.notes.set(LOG, sampleCheckpoint(sampleEntries(app.payloads)));
  app.forgedHead = { size: 3, frontier: [treeRoot(treeOf(app.payloads))] };
  await assert.rejects(app.guard().check(app.reader), LogChanged);
});

test('a damaged checkpoint halts the ledger and is named', async () => {
  const app = new Installation();
  app.notes.set(LOG, '');
  await assert.rejects(
    app.guard().check(app.reader),
    (error) => error instanceof LogChanged && error.message.startsWith('transfers.checkpoint is not'),
  );
});

test('beyond the limit no log is admitted, and one that a transaction has started is not signed', async () => {
  const app = Object.assign(new Installation(), { mostLogs: 2 });
  const guard = app.guard();
  assert.deepEqual(
    ['a', 'b', 'c', 'a'].map((log) => guard.admit(log)),
    [true, true, false, true],
  );
  app.append(guard, 'a');
  assert.equal(await guard.sign(LOG, 1, app.reader), undefined);
  await guard.save();
  assert.equal(app.notes.size, 0);
});

test('the checkpoints of as many logs as a cluster allows fit into a ConfigMap', () => {
  const log = 'l'.repeat(MAX_LOG_NAME_LENGTH);
  const longest = {
    origin: newOrigin('a'.repeat(40), log),
    size: Number.MAX_SAFE_INTEGER,
    root: Buffer.alloc(32),
  };
  assert.ok(Buffer.byteLength(log + signCheckpoint(longest, SAMPLE_KEY)) * MAX_LOGS_ON_KUBERNETES < 2 ** 20);
});
