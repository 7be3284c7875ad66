import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApplicationState } from './archive/application-state.ts';
import { DamagedArchive } from './archive/archive.ts';
import { identityOf } from './archive/keys.ts';
import { WrongKey } from './archive/sealing.ts';
import { findState, type StateQuery } from './find-state.ts';

type Stored = Partial<ApplicationState> | 'damaged';

const token = (value: string, key = 'first'): Stored => ({ key, generated: { 'web.TOKEN': value } });

/** @param own the seed of the installation's key */
async function find(
  stored: readonly Stored[],
  { own = 'first', at, ...query }: StateQuery & { readonly own?: string; readonly at?: number } = {},
): Promise<{ state: ApplicationState | null; value: string | undefined; warnings: string[]; reads: number }> {
  const names = stored.map((_, index) => String(index).padStart(4, '0'));
  const warnings = [] as string[];
  const all = [identityOf(own), ...(query.named ?? [])];
  let reads = 0;
  const read = async (name: string, identities: readonly string[] = all): Promise<ApplicationState> => {
    const one = stored[Number(name)] ?? 'damaged';
    reads += 1;
    if (one === 'damaged') throw new DamagedArchive(`${name} is altered`);
    const state = { key: 'first', generated: {}, checkpoints: {}, ...one };
    if (!identities.includes(identityOf(state.key))) throw new WrongKey(name);
    return state;
  };
  const fitting = at === undefined ? undefined : names[at];
  const state = await findState(
    { names, fitting, last: names.at(-1), read, warn: (text) => warnings.push(text) },
    query,
  );
  return { state, value: state?.generated['web.TOKEN'], warnings, reads };
}

test('the secrets are those of the restored time, completed with later ones and the newest spec', async () => {
  const later = { generated: { 'web.TOKEN': 'b', 'web.MORE': 'c' }, file: 'newest' };
  const { state, warnings } = await find([token('a'), later], { at: 0 });
  assert.deepEqual(
    [state?.generated, state?.file, warnings],
    [{ 'web.TOKEN': 'a', 'web.MORE': 'c' }, 'newest', []],
  );
});

test("a named key is preferred to the installation's own, however many objects follow under another", async () => {
  const stored = [token('a'), ...Array.from({ length: 100 }, () => token('b', 'second'))];
  const { value, state, warnings } = await find(stored, {
    own: 'second',
    named: [identityOf('first')],
    at: 100,
  });
  assert.deepEqual([value, state?.key], ['a', 'first']);
  assert.match(warnings.join(), /come from 0000, because 0100 cannot be opened/);
  assert.equal((await find(stored, { own: 'second', named: [identityOf('wrong')] })).value, 'b');
});

test('the former keys in the newest object open older ones', async () => {
  const stored = [token('a'), token('b', 'second'), { formerKeys: ['second'] }];
  assert.equal((await find(stored, { own: 'new', named: [identityOf('first')], at: 1 })).value, 'b');
});

test('without a key that opens it, an archive is not read to its start', async () => {
  const { state, reads } = await find([token('a'), token('b'), token('c')], { own: 'new' });
  assert.deepEqual([state, reads], [null, 1]);
});

test('a damaged object is replaced by the one before it, or else after it, with a warning', async () => {
  for (const [stored, expected] of [
    [[token('a'), 'damaged', token('c')], 'a'],
    [['damaged', 'damaged', token('c')], 'c'],
    [['damaged', 'damaged'], undefined],
  ] as const) {
    const { value, warnings } = await find(stored, { at: 1 });
    assert.equal(value, expected);
    assert.match(warnings.join(), /0001 is altered/);
  }
});

test('a value that was lost before the last object comes back only if the file needs it', async () => {
  const stored = [{ secrets: { mail: { password: 'eA==' } } }, {}];
  assert.deepEqual((await find(stored)).state?.secrets, {});
  const needed = { generated: [], secrets: [{ secret: 'mail', key: 'password' }] };
  assert.deepEqual((await find(stored, { needed })).state?.secrets, stored[0]?.secrets);
});
