import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorSignature } from '../replay/error-signature.ts';
import { findAccepted } from './find-accepted.ts';
import type { Parameter } from '../recording.ts';

const int = (value: number): Parameter => ({ type: 'int', value });
const others = (parameters: readonly Parameter[]): Parameter[][] =>
  parameters.flatMap((_, at) => [0, 7, 99].map((value) => parameters.with(at, int(value))));

/** Simulates a table that rejects a row at the first value that its column does not accept. */
function search(
  taken: readonly (readonly number[])[],
  code = 1062,
): { tries: number; find: () => Promise<unknown> } {
  const state = {
    tries: 0,
    find: async () => {
      const found = await findAccepted(
        taken.map(() => int(1)),
        {
          others,
          tryAll: (candidates) => {
            state.tries += candidates.length;
            return Promise.resolve(
              candidates.map((candidate): ErrorSignature | undefined => {
                const at = candidate.findIndex(({ value }, index) => !taken[index]?.includes(Number(value)));
                return at === -1 ? undefined : { code, about: `column ${at}` };
              }),
            );
          },
        },
      );
      return found?.map(({ value }) => value);
    },
  };
  return state;
}

test('values are changed one at a time until the server accepts the row', async () => {
  assert.deepEqual(await search([[7], [1], [99], [0, 99]]).find(), [7, 1, 99, 0]);
});

test('the search ends if nothing is accepted', async () => {
  const endless = search(Array.from({ length: 30 }, () => [7]));
  assert.equal(await endless.find(), undefined);
  assert.ok(endless.tries < 2_000);
  assert.equal(await search([[7], [500]]).find(), undefined);
});
