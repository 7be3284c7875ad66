/** One short life, and the negative controls of what judges a life. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { program } from '../support/programs.ts';
import { adviceIn, followAdvice } from './advice.ts';
import { APPLICATIONS, FEATURES, type Application } from './applications.ts';
import { live } from './life.ts';
import { Model, type Contents } from './model.ts';

test('an application with every feature survives a release, a restore and the loss of its machine', () => {
  const [first = assert.fail()] = APPLICATIONS;
  const application = { ...first, topology: 'replication', migrations: 'command', upgrade: false } as const;
  return live({ application, events: ['restore before a migration', 'lost machine'], seed: 1 }, program);
});

function missingPairs(applications: readonly Application[]): string[] {
  const values = Object.entries(FEATURES).flatMap(([name, all]) =>
    all.map((value) => ({ name: name as keyof Application, value })),
  );
  return values
    .flatMap((one) => values.filter(({ name }) => name > one.name).map((other) => [one, other]))
    .filter((pair) => !applications.some((app) => pair.every(({ name, value }) => app[name] === value)))
    .map((pair) => JSON.stringify(pair));
}

test('the fixed applications have every pair of features', () => {
  assert.deepEqual(missingPairs(APPLICATIONS), []);
  assert.notDeepEqual(missingPairs(APPLICATIONS.slice(1)), []);
});

test('the model notices every kind of loss', () => {
  const good = {
    rows: [{ id: 'a', token: 'x' }],
    files: { a: 'receipt a' },
    entries: [],
    version: '1',
    token: 't',
  };
  const model = new Model();
  model.columns.push('token');
  model.paid('a', true);
  model.check(good);
  model.check(good);
  const faults: Partial<Contents>[] = [
    { rows: [] },
    { rows: [{ id: 'a', token: 'y' }] },
    { rows: [{ id: 'a' }] },
    { rows: [...good.rows, { id: 'b', token: 'z' }] },
    { files: {} },
    { entries: ['a'] },
    { version: '2' },
    { token: 'u' },
    { mail: 'm' },
  ];
  for (const fault of faults) assert.throws(() => model.check({ ...good, ...fault }), JSON.stringify(fault));
  model.visited('ann', 1);
  assert.throws(() => model.visited('ann', 1), /session of ann/);
});

test('advice that is missing or leads in a circle is caught', async () => {
  const stop = (stderr: string) => ({ code: 1, stdout: '', stderr });
  const circle = (line: string) =>
    Promise.resolve(stop(`Run \`holdfast ${line.endsWith('up') ? 'down' : 'up'}\``));
  assert.equal(
    adviceIn('See: holdfast logs web\nTo go on: holdfast migrate resume.', ''),
    'holdfast migrate resume',
  );
  await assert.rejects(followAdvice('holdfast up', stop('no'), circle), /no advice/);
  await assert.rejects(followAdvice('holdfast up', await circle('up'), circle), /circle/);
});
