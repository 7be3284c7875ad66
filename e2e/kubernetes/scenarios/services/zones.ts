/** Nodes in two zones: whichever of them fails as a whole, the other one has every session. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { until } from '@holdfast/testing/until';
import { NoteLoad } from '../../../machine/handoff/note-load.ts';
import { NotesApp } from '../../support/notes-app.ts';
import { putIntoZones, ZONES } from '../../support/zones.ts';
import { threeNodes } from './installations.ts';

const SETTLED_WITHIN = 120_000;

export function zones(resources: AsyncDisposableStack): void {
  let app: NotesApp;
  before(async () => {
    const holdfast = await threeNodes.get();
    await putIntoZones(holdfast.cluster, resources);
    app = resources.use(await NotesApp.start(holdfast));
  });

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
}
