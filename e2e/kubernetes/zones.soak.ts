/** Nodes in two zones: whichever of them fails as a whole, the other one has every session. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { until } from '@holdfast/testing/until';
import { NoteLoad } from '../machine/handoff/note-load.ts';
import { startHoldfast, type Holdfast } from './support/holdfast.ts';
import { NotesApp } from './support/notes-app.ts';
import { ReplicatedApp } from './support/replicated-app.ts';

const LABEL = 'topology.kubernetes.io/zone';
const ZONES: Readonly<Record<string, string>> = { node1: 'a', node2: 'a', node3: 'b' };
const SETTLED_WITHIN = 120_000;

describe('nodes in two zones', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let app: NotesApp;
  const label = async (zones: Readonly<Record<string, string | null>>): Promise<void> => {
    for (const [name, zone] of Object.entries(zones))
      await holdfast.client.mergePatch(
        RESOURCE_TYPES.Node,
        { name },
        { metadata: { labels: { [LABEL]: zone } } },
      );
  };
  before(async () => {
    holdfast = resources.use(await startHoldfast({ nodes: 3 }));
    resources.defer(() => label(Object.fromEntries(Object.keys(ZONES).map((name) => [name, null]))));
    await label(ZONES);
    app = resources.use(await NotesApp.start(holdfast));
  });
  after(() => resources.disposeAsync());

  it('sessions have their replicas in the other zone, also with more instances than zones', async () => {
    await app.scale(4);
    await app.whole(4);
    const zones = new Set((await app.pods()).map(({ spec }) => ZONES[spec.nodeName ?? '']));
    assert.deepEqual(zones, new Set(['a', 'b']), 'instances are in both');
    await until(
      'no slot is in one zone alone',
      SETTLED_WITHIN,
      async () => (await app.slotsTogether((node) => ZONES[node])) === 0,
    );
  });

  it('all sessions survive when a whole zone dies at once', async () => {
    const load = new NoteLoad({ host: await app.host(), port: 80, users: 100, think: 500 });
    try {
      await until('everybody has a session', SETTLED_WITHIN, () =>
        Promise.resolve(load.users.every(({ acknowledged }) => acknowledged.length > 0)),
      );
      const began = Date.now();
      const lost = (await app.pods()).filter(({ spec }) => ZONES[spec.nodeName ?? ''] === 'a');
      assert.ok(lost.length >= 2, 'more than one instance dies');
      await Promise.all(lost.map((pod) => app.remove(pod)));
      await app.whole(4, { without: new Set(lost.map(({ metadata }) => metadata.uid ?? '')) });
      await until('everybody is answered', SETTLED_WITHIN, () =>
        Promise.resolve(load.isEverybodyServedSince(began)),
      );
      assert.deepEqual(load.lost, []);
    } finally {
      await load.end();
    }
  });

  it('a single database server keeps running while a third zone is missing', async (t) => {
    await using database = await ReplicatedApp.start(holdfast);
    await using writers = await database.writers();
    const uid = async (): Promise<unknown> => (await database.pods())[0]?.metadata.uid;
    const single = await uid();
    await writers.outlast(t, async () => {
      await database.apply({ topology: 'replication', zones: 3 });
      await database.until('a new server reports its wait', () =>
        database.lease().then(
          ({ blocked }) => blocked !== null,
          () => false,
        ),
      );
      await assert.rejects(
        database.verb('wait', '--timeout', '5s'),
        /no server restarts until \S+ has a node/,
      );
      assert.equal(
        (await database.conditions()).find(({ type }) => type === 'DatabaseReady')?.status,
        'True',
      );
      assert.match(await database.verb('database', 'status').catch(String), /There is one server/);
      await database.become({ topology: 'single' });
    });
    assert.equal(await uid(), single);
  });
});
