/** Tests `holdfast secret` on a machine, and the flags that choose an environment. */
import assert from 'node:assert/strict';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { reportOf } from '@holdfast/testing/reports';
import { services } from '@holdfast/testing/services';

const FILE = `name: shop
services:
  web:
    run: ${JSON.stringify(services.reporter)}
    image: web:1
    instances: { min: 1 }
    env: { MAIL: { secret: mail, key: password } }
environments:
  production: { context: prod, namespace: shop, values: [production.yaml] }
`;

test('a secret that is set before the first start reaches the service, and is not removed while the file needs it', async () => {
  await using app = await AppFolder.create(FILE);
  assert.match(
    (await app.must('secret', 'list')).stdout,
    /^mail password {2}missing {2}services.web.env.MAIL$/m,
  );
  const set = await app.pipe('hunter2 $x\n', ['secret', 'set', 'mail', 'password']);
  assert.equal(set.code, 0, set.stderr);
  assert.equal((await stat(join(app.state.secrets, 'mail', 'password'))).mode & 0o777, 0o600);
  await app.must('up', '--detach');
  assert.equal((await reportOf(`http://127.0.0.1:${await app.routerPort()}/`)).env['MAIL'], 'hunter2 $x');

  const refused = await app.run(['secret', 'remove', 'mail']);
  assert.deepEqual([refused.code, /services.web.env.MAIL still needs it/.test(refused.stderr)], [2, true]);
  await app.must('secret', 'remove', 'mail', '--force');
  const [entry] = JSON.parse((await app.must('secret', 'list', '--json')).stdout) as unknown[];
  assert.deepEqual(entry, {
    secret: 'mail',
    key: 'password',
    state: 'missing',
    usedBy: ['services.web.env.MAIL'],
  });
});

test('an environment supplies the namespace and values files, and flags override it', async () => {
  const files = {
    'production.yaml': 'services: { web: { image: "web:2", stop: 1m } }',
    'more.yaml': 'services: { web: { image: "web:3" } }',
  };
  await using app = await AppFolder.create(FILE, { files });
  const rendered = async (...args: string[]): Promise<string> =>
    (await app.must('render', '--json', ...args)).stdout;
  const production = await rendered('production');
  assert.match(production, /"namespace":"shop".*"image":"web:2"/);
  assert.doesNotMatch(production, /environments/);
  assert.match(
    await rendered('--environment', 'production', '--namespace', 'other', '--values', 'more.yaml'),
    /"namespace":"other".*"image":"web:3".*"stop":"1m"/,
  );
  for (const [args, message] of [
    [['deploy', 'prodution'], /no environment "prodution"; did you mean "production"/],
    [['status', '--values', 'more.yaml'], /--values applies to a cluster/],
  ] as const) {
    const { code, stderr } = await app.run(args);
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
});
