/** One short life, and the negative controls of what judges a life. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { appJsonSchema } from '@holdfast/spec/schema';
import { program } from '@holdfast/testing/programs';
import { randomFrom } from '@holdfast/testing/random';
import { adviceIn, followAdvice } from './advice.ts';
import { APPLICATIONS, CLUSTER_APPLICATIONS, FEATURES, fileOf, type Application } from './applications.ts';
import { canHappen, EVENTS } from './events.ts';
import { TESTED_ELSEWHERE } from './tested-elsewhere.ts';
import { dealEvents, live } from './life.ts';
import { Model, type Contents } from './model.ts';
import { hasMetSwitchover, repeatAfter, type Reply } from './switchover.ts';

test('an application with every feature survives a release, a restore and the loss of its machine', async () => {
  const [first = assert.fail()] = APPLICATIONS;
  const application = {
    ...first,
    topology: 'replication',
    migrations: 'command',
    store: 'gs',
    upgrade: false,
  } as const;
  await live({ application, events: ['restore before a migration', 'disaster'], seed: 1 }, program);
});

type Choice = readonly [name: keyof Application, value: unknown];

const CHOICES = Object.entries(FEATURES).flatMap(([name, all]) =>
  all.map((value) => [name, value] as Choice),
);
const PLACES: readonly Choice[] = [
  ['platform', 'deploy'],
  ['platform', 'helm'],
  ['source', 'build'],
  ['source', 'image'],
];

function missingPairs(applications: readonly Application[], choices: readonly Choice[]): string[] {
  return choices
    .flatMap((one) => CHOICES.filter(([name]) => name !== one[0]).map((other) => [one, other]))
    .filter((pair) => !applications.some((app) => pair.every(([name, value]) => app[name] === value)))
    .map((pair) => JSON.stringify(pair));
}

test('the fixed applications have every pair of features, and each feature on every platform', () => {
  for (const [applications, choices] of [
    [APPLICATIONS, CHOICES],
    [CLUSTER_APPLICATIONS, PLACES],
  ] as const) {
    assert.deepEqual(missingPairs(applications, choices), []);
    assert.notDeepEqual(missingPairs(applications.slice(1), choices), []);
  }
});

test('each event is dealt to an application in which it can happen', () => {
  for (let seed = 0; seed < 50; seed += 1) {
    const dealt = dealEvents(CLUSTER_APPLICATIONS, 1, randomFrom(seed));
    assert.deepEqual(dealt.flat().toSorted(), Object.keys(EVENTS).toSorted());
    for (const [index, application] of CLUSTER_APPLICATIONS.entries())
      assert.ok(dealt[index]?.every((event) => canHappen(event, application)));
  }
});

function firstFileOf(app: Application): object {
  const release = { version: '1', topology: app.topology, schema: ['DO 1'], rowFormat: 'compact' } as const;
  return fileOf(app, release, { endpoint: 'http://127.0.0.1:1', registry: '127.0.0.1:1' });
}

/** Returns the schema's keys at the top and in each section, such as `services.volumes`, that none of the applications has. */
function unusedKeys(applications: readonly Application[]): string[] {
  const files = applications.map(firstFileOf);
  const keysOf = (schema: unknown): string[] => Object.keys(valueAt(schema, 'properties') ?? {});
  const schema = appJsonSchema();
  const top = keysOf(schema).filter((key) => files.every((file) => !(key in file)));
  const inner = ['services', 'router', 'database', 'migrations', 'backup'].flatMap((name) => {
    const section = valueAt(schema, 'properties', name);
    const isMap = name === 'services';
    const keys = keysOf(isMap ? valueAt(section, 'additionalProperties') : section);
    assert.notDeepEqual(keys, [], name);
    const parents = isMap
      ? [
          [name, 'web'],
          [name, 'cache'],
        ]
      : [[name]];
    return keys
      .filter((key) =>
        files.every((file) => parents.every((path) => valueAt(file, ...path, key) === undefined)),
      )
      .map((key) => `${name}.${key}`);
  });
  return [...top, ...inner].toSorted();
}

test('the files of all applications are valid', () => {
  for (const app of [...APPLICATIONS, ...CLUSTER_APPLICATIONS])
    assert.equal(appFromData(firstFileOf(app)).name, 'bank');
});

test('every key of the schema is in an application, or in a test that is named for it', () => {
  const elsewhere = Object.values(TESTED_ELSEWHERE).flat().toSorted();
  assert.deepEqual(unusedKeys([...APPLICATIONS, ...CLUSTER_APPLICATIONS]), elsewhere);
  assert.notDeepEqual(unusedKeys(APPLICATIONS), elsewhere);
  const lacks = (file: string, key: string): boolean =>
    !existsSync(file) || !readFileSync(file, 'utf8').includes(key.replace(/.*\./, ''));
  assert.deepEqual(
    Object.entries(TESTED_ELSEWHERE).flatMap(([file, keys]) => keys.filter((key) => lacks(file, key))),
    [],
  );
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
    { audited: ['a'] },
    { version: '2' },
    { token: 'u' },
    { mail: 'm' },
  ];
  for (const fault of faults) assert.throws(() => model.check({ ...good, ...fault }), JSON.stringify(fault));
  model.visited('ann', 1);
  assert.throws(() => model.visited('ann', 1), /session of ann/);
});

test('a write that a switchover has refused is caught if it has committed anyway', async () => {
  const failure = (text: string): Reply => [500, `Error: ${text}`];
  const closed = failure('Connection lost: The server closed the connection.');
  const refused = failure(
    'The MariaDB server is running with the --read-only option so it cannot execute this statement',
  );
  const duplicate = failure("Duplicate entry 'payment-1' for key 'PRIMARY'");
  assert.deepEqual([closed, refused, duplicate].map(hasMetSwitchover), [true, true, false]);
  const statusAfter = async (first: Reply, second: Reply) =>
    (await repeatAfter(first, () => Promise.resolve(second)))[0];
  assert.equal(await statusAfter(refused, [200, '{}']), 200);
  assert.equal(await statusAfter(closed, duplicate), 200);
  assert.equal(await statusAfter(refused, duplicate), 500);
  assert.equal(await statusAfter(refused, refused), 500);
});

test('advice that is missing or leads in a circle is caught', async () => {
  const stop = (stderr: string) => ({ code: 1, stdout: '', stderr });
  const circle = (line: string) =>
    Promise.resolve(stop(`Run \`holdfast ${line.endsWith('up') ? 'down' : 'up'}\``));
  assert.equal(
    adviceIn('See: holdfast logs web\nTo go on: holdfast migrate resume.', ''),
    'holdfast migrate resume',
  );
  const onCluster = 'holdfast migrate resume --context . --namespace bank';
  assert.equal(adviceIn(`To go on: ${onCluster}. Or wait.`, ''), onCluster);
  assert.equal(adviceIn(`error="To go on: ${onCluster}\\nholdfast: more"`, ''), onCluster);
  await assert.rejects(followAdvice('holdfast up', stop('no'), circle), /no advice/);
  await assert.rejects(followAdvice('holdfast up', await circle('up'), circle), /circle/);
});
