import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOBODY } from './protocol/handoff-table.ts';
import type { PeerClient } from './http/peer-client.ts';
import { SessionInstance } from './instance.ts';
import { BACKGROUND_CHARACTERS, type SessionImport } from './messages.ts';

for (const { what, partMs, isConfirmed, imported } of [
  { what: 'confirmed', partMs: 1, isConfirmed: true, imported: 0 },
  { what: 'refused', partMs: 1, isConfirmed: false, imported: 2 },
  { what: 'too slow', partMs: 2_001, isConfirmed: true, imported: 2 },
])
  test(`after a pre-copy that is ${what}, the import carries ${imported} of 2 sessions`, async (t) => {
    let now = 0;
    t.mock.method(performance, 'now', () => now);
    const imports: SessionImport[] = [];
    const peers: Partial<PeerClient> = {
      preCopy: () => {
        now += partMs;
        return Promise.resolve(isConfirmed);
      },
      import: (_, part) => Promise.resolve(imports.push(part) > 0),
      close: () => undefined,
    };
    const owner = new SessionInstance({ id: 'a', idleMs: 60_000, peers: peers as PeerClient });
    t.after(() => owner.close());
    const table = {
      service: 'login',
      epoch: 1,
      members: [{ id: 'a', incarnation: owner.incarnation, url: '', http: '' }],
      gone: new Set<string>(),
      owners: Uint16Array.of(0, 0),
      seconds: Uint16Array.of(NOBODY, NOBODY),
      terms: Uint32Array.of(1, 1),
      ownerSince: Uint32Array.of(1, 1),
      secondSince: Uint32Array.of(0, 0),
    };
    owner.keeper.tell(table, now);
    const slots = [0, 1];
    const text = JSON.stringify('x'.repeat(BACKGROUND_CHARACTERS));
    for (const slot of slots)
      owner.keeper.write(slot, `user-${slot}`, { text, formatVersion: 1, ticket: slot, now });

    const result = await owner.handOff({ epoch: 2, slots, to: { incarnation: 'b1', url: '' }, as: 'owner' });

    assert.deepEqual(result, { epoch: 2, slots, sessions: 2 });
    assert.equal(imports.flatMap(({ sessions }) => sessions).length, imported);
  });
