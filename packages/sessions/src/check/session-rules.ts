/** The rules about handoffs, imports and copies. */
import { slotOf } from '../protocol/slot.ts';
import type { ProtocolRule } from './rule.ts';
import { expect, expectSame, until, type CheckHarness } from './harness.ts';

const TABLE = 'PUT /table and GET /table';
const HAND_OVER = 'POST /hand-over';
const IMPORT = 'POST /import';
const COPY = 'POST /copy';

function expectValue(stage: CheckHarness, found: unknown): void {
  expectSame('the session', JSON.parse(stage.checked.value), found);
}

export const sessionRules: readonly ProtocolRule[] = [
  {
    id: 'import',
    rule: 'stores imported sessions, and hands them off unchanged',
    section: IMPORT,
    async check(stage) {
      const { key } = stage.newUser();
      await stage.own([key]);
      expectValue(stage, await stage.given(key));
      expectValue(stage, await stage.given(key));
    },
  },
  {
    id: 'import-refused',
    rule: 'stores nothing of an import that is incomplete, too late, or for another instance',
    section: IMPORT,
    async check(stage) {
      const { key } = stage.newUser();
      await stage.publish({});
      expect(await stage.import([key], { said: 2 }), 400);
      expect(await stage.import([key], { epoch: stage.epoch }), 409, { epoch: stage.epoch });
      expect(await stage.import([key], { to: 'another instance' }), 410);
      await stage.publish({ owner: stage.self });
      expectSame('the session', undefined, await stage.given(key));
    },
  },
  {
    id: 'import-called-off',
    rule: 'discards an import when the next table does not give it the slot',
    section: TABLE,
    async check(stage) {
      const { key } = stage.newUser();
      await stage.publish({});
      expect(await stage.import([key]), 200, { sessions: 1 });
      await stage.publish({});
      await stage.publish({ owner: stage.self });
      expectSame('the session', undefined, await stage.given(key));
    },
  },
  {
    id: 'frozen',
    rule: 'keeps an exported slot frozen until a table arrives',
    section: HAND_OVER,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([key]);
      expect(await stage.handOff(slot), 200, { epoch: stage.epoch + 1, slots: [slot], sessions: 1 });
      const { frozen, frozenFor } = await stage.state();
      expectSame('frozen and frozenFor', [[slot], stage.epoch + 1], [frozen, frozenFor]);
      await stage.publish({ owner: stage.self });
      expectSame('frozen after the table', [], (await stage.state()).frozen);
      expect(await stage.handOff(slot, 'owner', stage.epoch), 409, { epoch: stage.epoch });
    },
  },
  {
    id: 'copy',
    rule: 'sends a full copy to a backup owner, and reports when that is complete',
    section: COPY,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([key], stage.other.member);
      await until('the backup owner has the whole slot', () => stage.other.copyOf(slot, key) !== undefined);
      expectValue(stage, JSON.parse(stage.other.copyOf(slot, key) ?? ''));
      await until('incomplete in GET /state is 0', async () => (await stage.state()).incomplete === 0);
    },
  },
  {
    id: 'heartbeat',
    rule: 'sends heartbeats when there is nothing to copy',
    section: COPY,
    async check(stage) {
      await stage.own([], stage.other.member);
      const { length } = stage.other.sequences;
      await until('three copies arrive', () => stage.other.sequences.length >= length + 3);
    },
  },
  {
    id: 'new-second',
    rule: 'exports a slot to a new backup owner, and remains its owner',
    section: HAND_OVER,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.own([key]);
      const sent = { epoch: stage.epoch + 1, slots: [slot], sessions: 1 };
      expect(await stage.handOff(slot, 'second'), 200, sent);
      await stage.publish({ owner: stage.self, second: stage.other.member });
      const { owned, frozen } = await stage.state();
      expectSame('owned and frozen', [65_537, []], [owned, frozen]);
    },
  },
  {
    id: 'copy-refused',
    rule: 'accepts copies only from the owner, under the current term, in order, and after a full copy',
    section: COPY,
    async check(stage) {
      const { key, slot } = stage.newUser();
      await stage.publish({});
      await stage.publish({ owner: stage.other.member, second: stage.self });
      const term = stage.epoch;
      const lacks = { epoch: term, refused: { [slot]: term } };
      const has = { epoch: term, refused: {} };
      const entry = { ...stage.session(key), term };
      const part = { slots: [slot], term };
      const whole = [{ ...part, whole: true }, entry, { ...part, complete: true }];
      expect(await stage.copy({ sequence: 1_000 }, entry), 200, lacks);
      expect(await stage.copy({ sequence: 1_002 }, ...whole), 200, has);
      expect(await stage.copy({ sequence: 1_001 }, entry), 409);
      expect(await stage.copy({ sequence: 1_003, to: 'another instance' }, entry), 410);
      expect(await stage.copy({ sequence: 1_004 }, { ...entry, term: term + 1 }), 200, lacks);
      expect(await stage.copy({ sequence: 1_005, from: 'a stranger' }, entry), 200, lacks);
    },
  },
  {
    id: 'take-over',
    rule: 'has the replicated sessions when it becomes the owner',
    section: TABLE,
    async check(stage) {
      const { key } = stage.newUser();
      await stage.publish({});
      await stage.publish({ owner: stage.other.member, second: stage.self });
      const part = { slots: [slotOf(key)], term: stage.epoch };
      const entries = [
        { ...part, whole: true },
        { ...stage.session(key), term: stage.epoch },
        { ...part, complete: true },
      ];
      expect(await stage.copy({ sequence: 2_000 }, ...entries), 200, { refused: {} });
      await stage.publish({ owner: stage.self, gone: [stage.other.member] });
      expectValue(stage, await stage.given(key));
    },
  },
];
