/** MariaDB's own test of the client protocol passes through the SQL proxy as it does directly, even if the sessions keep moving. */
import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { LastResults } from '../src/state/last-results.ts';
import { clientTestProgram } from './client-test-program.ts';
import { runTests, testNames, type Outcome } from './client-test-runner.ts';

/** MariaDB 10.11 has about 300 tests, and they make about 5,000 moves. */
const FEWEST_PASSING = 280;
const FEWEST_MOVES = 3_000;

const OTHER_ACCOUNT =
  'It logs in to an account that it has created, and the proxy knows only those of its services.';
const DIFFERENT: Readonly<Record<string, string>> = {
  test_prepare_grant: OTHER_ACCOUNT,
  test_change_user: OTHER_ACCOUNT,
  test_bug13001491: OTHER_ACCOUNT,
  test_bug31669: `The proxy closes a connection whose change of user has failed. ${OTHER_ACCOUNT}`,
  test_cache_metadata:
    'It counts the responses without metadata, and the proxy does not offer cached metadata.',
  test_ps_query_cache:
    'It counts hits of the query cache, which the server does not use while it tracks transactions for the proxy.',
};
const DIFFERENT_WITH_MOVES: Readonly<Record<string, string>> = {
  ...DIFFERENT,
  test_wl4166_3:
    'It expects the server to lose a warning when it prepares a statement again, which the next server need not do.',
};

const program = await clientTestProgram();
let passing: string[];

before(async () => {
  const direct = await runTests(program, await testNames(program), 'directly');
  passing = [...direct].filter(([, { hasPassed }]) => hasPassed).map(([name]) => name);
  assert.ok(
    passing.length >= FEWEST_PASSING,
    `only ${passing.length} pass directly:\n${failuresIn(direct).join('\n')}`,
  );
});

function failuresIn(outcomes: ReadonlyMap<string, Outcome>): string[] {
  return [...outcomes]
    .filter(([, { hasPassed, closed }]) => !hasPassed || closed > 0)
    .map(([name, { output, logged }]) => [`${name}:`, output.slice(-400), ...logged.slice(-3)].join('\n'));
}

const without = (exceptions: Readonly<Record<string, string>>): string[] =>
  passing.filter((name) => !Object.hasOwn(exceptions, name));

test('the tests of mariadb-client-test that pass directly pass through the proxy', async (t) => {
  const outcomes = await runTests(program, without(DIFFERENT), 'through the proxy');
  t.diagnostic(`${passing.length} pass directly, and ${outcomes.size} are compared`);
  assert.deepEqual(failuresIn(outcomes), []);
});

test('they pass with a planned move before their commands, and no move closes a connection', async (t) => {
  const outcomes = await runTests(program, without(DIFFERENT_WITH_MOVES), 'with moves');
  const moves = outcomes.values().reduce((sum, outcome) => sum + outcome.moves, 0);
  t.diagnostic(`${outcomes.size} tests have made ${moves} moves`);
  assert.deepEqual(failuresIn(outcomes), []);
  assert.ok(moves >= FEWEST_MOVES, `only ${moves} moves`);
});

test('a proxy that forgets LAST_INSERT_ID() in a move is caught', async (t) => {
  const name = 'test_bug3117';
  assert.ok(passing.includes(name));
  t.mock.method(LastResults.prototype, 'restoreSql', () => 'DO 0');
  assert.match(failuresIn(await runTests(program, [name], 'with moves')).join(), /check failed/);
});
