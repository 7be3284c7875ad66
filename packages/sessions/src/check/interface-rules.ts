/** The rules about the API's format and about tables. */
import { encodeHandoffTable, decodeHandoffTable } from '../protocol/table-form.ts';
import type { ProtocolRule } from './rule.ts';
import { ask, expect, expectSame, lines } from './harness.ts';

const INTERFACE = 'The instance API';
const TABLE = 'PUT /table and GET /table';
const STATE = 'GET /state';

/** The rules that apply before the first table. */
export const firstRules: readonly ProtocolRule[] = [
  {
    id: 'token',
    rule: 'returns 401 to a request without the token',
    section: INTERFACE,
    async check({ checked: { url } }) {
      expect(await ask({ url, token: 'another token, which is wrong' }, 'GET', '/state'), 401);
    },
  },
  {
    id: 'state-before-table',
    rule: 'reports an empty state before the first table',
    section: STATE,
    async check(stage) {
      const { epoch, owned, second, alone, incomplete, sessions, pending, frozen, frozenFor, lacking } =
        await stage.state();
      const found = { epoch, owned, second, alone, incomplete, sessions, pending, frozenFor };
      for (const [name, value] of Object.entries(found)) expectSame(name, 0, value);
      expectSame('frozen and lacking', [[], []], [frozen, lacking]);
    },
  },
  {
    id: 'no-table',
    rule: 'returns 404 to GET /table before the first table',
    section: TABLE,
    async check(stage) {
      expect(await stage.ask('GET', '/table'), 404);
    },
  },
  {
    id: 'malformed',
    rule: 'returns 400 to a malformed request',
    section: INTERFACE,
    async check(stage) {
      for (const [method, path, body] of [
        ['PUT', '/table', '{"epoch":'],
        ['PUT', '/table', '{"service":"check","epoch":1,"instances":{},"gone":[],"slots":"!"}'],
        ['POST', '/hand-over', '{}'],
        ['POST', '/import', lines({ from: 'a', to: stage.self.incarnation, epoch: 1, slots: [1] })],
      ] as const)
        expect(await stage.ask(method, path, body), 400);
    },
  },
];

export const tableRules: readonly ProtocolRule[] = [
  {
    id: 'table',
    rule: 'accepts a table, even twice, and owns the assigned slots',
    section: TABLE,
    async check(stage) {
      const table = stage.next({ owner: stage.self });
      for (const _ of ['first', 'again'])
        expect(await stage.ask('PUT', '/table', table), 200, { epoch: stage.epoch });
      const { epoch, owned, alone, second } = await stage.state();
      expectSame('epoch', stage.epoch, epoch);
      expectSame('owned, alone and second', [65_537, 65_537, 0], [owned, alone, second]);
    },
  },
  {
    id: 'older-table',
    rule: 'returns 409 with its epoch to an older table, and keeps the newer one',
    section: TABLE,
    async check(stage) {
      const older = stage.next({ owner: stage.self });
      await stage.publish({ owner: stage.self });
      expect(await stage.ask('PUT', '/table', older), 409, { epoch: stage.epoch });
    },
  },
  {
    id: 'shown-table',
    rule: 'returns the newest table as it received it',
    section: TABLE,
    async check(stage) {
      await stage.publish({ owner: stage.self });
      const answer = await stage.ask('GET', '/table');
      expect(answer, 200, { epoch: stage.epoch });
      const [shown, sent] = [answer.text, stage.other.table.text].map(
        (text) => encodeHandoffTable(decodeHandoffTable(JSON.parse(text))).slots,
      );
      if (shown !== sent) expectSame('slots', 'those of the table', 'others');
    },
  },
  {
    id: 'unknown-changes',
    rule: 'rejects a delta against an unknown table with 400 or 412',
    section: TABLE,
    async check(stage) {
      const { epoch } = stage;
      const changes = { service: 'check', instances: {}, gone: [], changes: [] };
      const body = JSON.stringify({ ...changes, epoch: epoch + 2, after: epoch + 1 });
      const answer = await stage.ask('PUT', '/table', body);
      if (answer.status !== 412) expect(answer, 400);
      expectSame('epoch', epoch, (await stage.state()).epoch);
    },
  },
  {
    id: 'earlier-life',
    rule: 'owns nothing in a table that has its id with another run id',
    section: TABLE,
    async check(stage) {
      await stage.publish({ owner: { ...stage.self, incarnation: 'an earlier life of it' } });
      expectSame('owned', 0, (await stage.state()).owned);
    },
  },
];
