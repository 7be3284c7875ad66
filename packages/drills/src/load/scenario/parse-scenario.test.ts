/** Scenario files: what they mean, and what is said about a wrong one. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { FileError } from '@holdfast/spec/parse';
import { formatProblem } from '@holdfast/spec/testing';
import { parseScenario } from './parse-scenario.ts';

function problemsOf(text: string): string[] {
  try {
    parseScenario(text, 'capacity.yaml');
  } catch (error) {
    assert.ok(error instanceof FileError, String(error));
    return error.problems.map(formatProblem);
  }
  return [];
}

test('the smallest scenario is one step', () => {
  const { target, users, steps } = parseScenario('steps: [{ path: / }]', 'capacity.yaml');
  assert.deepEqual(target, { within: 200, share: 99, errors: 1 });
  assert.deepEqual([users.think, users.add, users.remove], [5_000, [], []]);
  assert.deepEqual(steps, [{ method: 'GET', path: ['/'], headers: [], keep: {}, name: 'GET /', weight: 1 }]);
});

test("the example's scenario is valid", () => {
  const text = readFileSync(
    new URL('../../../../../examples/community/capacity.yaml', import.meta.url),
    'utf8',
  );
  const { users, start, steps, end } = parseScenario(text, 'capacity.yaml');
  assert.equal(users.count, 5_000);
  assert.deepEqual([start.length, steps.length, end.length], [1, 5, 1]);
});

test('each error is reported with its location and a suggestion', () => {
  const text = `target: { within: 200 }
users: { data: { email: '\${usr}@example.org' } }
start:
  - { path: /login, method: POTS, keep: { token: token } }
steps:
  - path: /balance
    headers: { authorization: 'Bearer \${tokn}', x-user: '\${other.token}' }
    weigth: 3
  - path: pay
    body: '\${not a name}'
`;
  assert.deepEqual(problemsOf(text), [
    'capacity.yaml:1:19  target.within: expected a duration from 1ms to 60s such as 200ms; found the number 200',
    'capacity.yaml:2:25  users.data.email: nothing is called "usr" here; did you mean "user"?',
    'capacity.yaml:4:29  start.0.method: expected GET, HEAD, POST, PUT, PATCH, DELETE, found "POTS"; did you mean "POST"?',
    'capacity.yaml:7:31  steps.0.headers.authorization: nothing is called "tokn" here; did you mean "token"?',
    'capacity.yaml:7:57  steps.0.headers.x-user: nothing is called "other.token" here; there is user, email',
    'capacity.yaml:8:5  steps.0.weigth: unknown key; did you mean "weight"?',
    'capacity.yaml:9:11  steps.1.path: expected a path that begins with /; found "pay"',
    'capacity.yaml:10:11  steps.1.body: after ${ comes a name and }; expected ${NAME} with one of user, unique, email, token',
  ]);
});

test('a value that may be a password is not shown', () => {
  for (const text of [
    'steps: [{ path: /, body: 48151623 }]',
    'steps: [{ path: /, headers: { x-key: 48151623 } }]',
    'steps: [{ path: "login?key=48151623" }]',
    'steps: ["/login?key=48151623"]',
    'steps: [{ path: / }]\nusers: { data: { password: 48151623 } }',
    'steps: [{ path: / }]\nusers: { choices: { pin: [48151623] } }',
    'steps: [{ path: / }]\nusers: { add: "SET @pin = 48151623" }',
  ]) {
    const [problem = '', ...others] = problemsOf(text);
    assert.match(problem, /: expected /, text);
    assert.doesNotMatch([problem, ...others].join('\n'), /48151623/);
  }
});

test('a target may have fractions, and may allow no error', () => {
  const targetOf = (target: string): unknown =>
    parseScenario(`target: ${target}\nsteps: [{ path: / }]`, 'a').target;
  assert.deepEqual(targetOf('{ share: 99.9%, errors: 0.1% }'), { within: 200, share: 99.9, errors: 0.1 });
  assert.deepEqual(targetOf('{ share: 100%, errors: 0% }'), { within: 200, share: 100, errors: 0 });
  for (const wrong of ['share: 0%', 'share: 100.1%', 'share: 99.9', 'errors: -1%', 'errors: 1.%'])
    assert.match(
      problemsOf(`target: { ${wrong} }\nsteps: [{ path: / }]`).join(),
      /expected a percentage from/,
    );
});

test('a step that needs a value that only it keeps is refused, and a chain of steps is not', () => {
  const steps = `steps:
  - { path: '/c/\${b}' }
  - { path: '/b/\${a}', keep: { b: b } }
  - { path: /a, keep: { a: a } }
`;
  assert.deepEqual(problemsOf(steps), []);
  assert.deepEqual(problemsOf(`${steps}  - { path: '/page/\${next}', keep: { next: next } }`), [
    'capacity.yaml:5:5  steps.3: no user can ever take this step; expected a request in start, or a step that can be taken without it, that keeps "next"',
  ]);
});
