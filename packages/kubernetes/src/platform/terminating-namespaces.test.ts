import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KubeApiError } from '@holdfast/kube';
import { TerminatingNamespaces } from './terminating-namespaces.ts';

const APP = { key: 'team/shop', uid: 'uid-1' };

function refused(cause: string): KubeApiError {
  const details = { causes: [{ reason: cause, field: 'metadata.namespace', message: 'it ends' }] };
  return new KubeApiError('create Secret team/shop-urls', 403, { reason: 'Forbidden', details });
}

/** Records repeated reconciliations of an application whose namespace is terminating. */
function watched(): {
  readonly time: { now: number };
  readonly notified: string[];
  readonly looks: string[];
  readonly ask: (app: { key: string; uid: string | undefined }, error?: Error) => Promise<number | undefined>;
} {
  const time = { now: 0 };
  const notified: string[] = [];
  const looks: string[] = [];
  const ending = new TerminatingNamespaces({ now: () => time.now, tell: (app) => notified.push(app) });
  const ask = (app: { key: string; uid: string | undefined }, error?: Error): Promise<number | undefined> =>
    ending.look(app, () => {
      looks.push(app.key);
      return error === undefined ? Promise.resolve(300) : Promise.reject(error);
    });
  return { time, notified, looks, ask };
}

test('an application in a terminating namespace is paused and reported once', async () => {
  const { time, notified, looks, ask } = watched();
  assert.equal(await ask(APP, refused('NamespaceTerminating')), 10_000);
  time.now = 4_000;
  assert.equal(await ask(APP), 6_000);
  assert.equal(looks.length, 1);
  time.now = 10_000;
  assert.equal(await ask(APP, refused('NamespaceTerminating')), 10_000);
  assert.deepEqual([looks.length, notified], [2, ['team/shop']]);
});

test('an application with the same name in a new namespace is reconciled immediately', async () => {
  const { ask } = watched();
  await ask(APP, refused('NamespaceTerminating'));
  assert.equal(await ask({ ...APP, uid: 'uid-2' }), 300);
});

test('other API errors do not pause an application', async () => {
  const { ask } = watched();
  await assert.rejects(ask(APP, refused('Other')), /403 Forbidden/);
  assert.equal(await ask(APP), 300);
});
