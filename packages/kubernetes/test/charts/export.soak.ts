/** `holdfast export` without a cluster, checked with both Helm versions. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, stringify } from 'yaml';
import { valueAt } from '@holdfast/base';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { ciValues } from './ci-values.ts';
import { helm, HELMS, objectsIn, type HelmVersion, type KubernetesObject } from './helm.ts';

const DIGEST = `sha256:${'ab'.repeat(32)}`;
const HOLDFAST = `registry.example:5000/holdfast@${DIGEST}`;
const EXPORT = ['export', 'chart', '--holdfast-image', HOLDFAST];
const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const env = { KUBECONFIG: '/dev/null' };

const SHOP = `name: shop
services:
  web:
    image: registry.example/web:1@${DIGEST}
    env:
      ON: { value: 'on' }
      N: { value: '1_000' }
      MODE: { value: '0755' }
      TIME: { value: '12:30' }
      DAY: { value: '2026-01-01' }
      TEXT: { value: "{{ .Release.Name }}\\n  second line\\n" }
    files:
      /etc/app.ini: { file: ./app.ini }
database: { topology: single }
migrations: { path: ./migrations }
smoke: [{ path: / }]
`;
const FILES = {
  'app.ini': 'greeting = {{ hello }}\r\n',
  'migrations/V1__a.sql':
    '\uFEFFCREATE TABLE a (id INT);\r\n-- {{{ .Values }} <no value> \u0085\u2028\u007f é😀 \n---\n',
};

function templated(version: HelmVersion, folder: AppFolder): KubernetesObject[] {
  const args = ['template', 'shop', join(folder.path, 'chart'), '--namespace=space', '--kube-version=1.34.0'];
  const { code, stdout, stderr } = helm(version, args);
  assert.equal(code, 0, stderr);
  return objectsIn(stdout);
}

function content({ kind, metadata, spec, data, immutable, type }: KubernetesObject): object {
  return { kind, name: metadata.name, namespace: metadata.namespace, spec, data, immutable, type };
}

/** Exports the folder, and compares the App and the uploads with what `deploy` would send. */
async function assertSameAsRender(folder: AppFolder): Promise<void> {
  await folder.must(...EXPORT);
  const { stdout } = await folder.must('render', '--namespace=space', '--json');
  for (const version of HELMS) {
    const objects = templated(version, folder);
    for (const sent of JSON.parse(stdout) as KubernetesObject[]) {
      const found = objects.filter(
        ({ kind, metadata }) => kind === sent.kind && metadata.name === sent.metadata.name,
      );
      assert.deepEqual(found.map(content), [content(sent)], version);
    }
  }
}

test('the chart renders the same App, migrations and files as `holdfast render`, and passes helm lint', async () => {
  await using folder = await AppFolder.create(SHOP, { files: FILES, env });
  await assertSameAsRender(folder);
  for (const version of HELMS) {
    const { code, stdout, stderr } = helm(version, ['lint', '--strict', join(folder.path, 'chart')]);
    assert.equal(code, 0, stdout + stderr);
    const objects = templated(version, folder);
    const images = [...JSON.stringify(objects).matchAll(/"image":"([^"]+)"/g)].map(([, image]) => image);
    assert.deepEqual(new Set(images), new Set([HOLDFAST, `registry.example/web:1@${DIGEST}`]));
    const kept = objects.filter(
      ({ metadata }) => metadata.annotations?.['helm.sh/resource-policy'] === 'keep',
    );
    assert.deepEqual(kept.map(({ kind }) => kind).toSorted(), ['ConfigMap', 'Secret']);
  }
});

test("so does the chart of each of the chart's test values, and of the example", async () => {
  for (const { values } of ciValues().filter(({ chart }) => chart === 'app')) {
    const { global: _, ...spec } = values;
    const yaml = stringify(spec, (key, value: unknown) =>
      key === 'image' ? `${String(value)}@${DIGEST}` : value,
    );
    await using folder = await AppFolder.create(yaml, { env });
    await assertSameAsRender(folder);
  }
});

test(`any text in a migration passes through Helm unchanged (seed ${SEED})`, async () => {
  const unit = fc.oneof(
    fc.string({ unit: 'binary', maxLength: 2 }).filter((text) => !/[\0\r\n]/.test(text)),
    fc.constantFrom('{', '{{', '}}', '\\', '"', '<no value>', '\u0085', '\u2029', '\uffff', '\t', '\u001b'),
  );
  const texts = await fc.sample(fc.string({ unit, minLength: 10, maxLength: 40 }), {
    seed: SEED,
    numRuns: 200,
  });
  const files = texts.map(
    (text, index) => [`migrations/V${index + 1}__a.sql`, `-- a ${text}\nSELECT 1;\n`] as const,
  );
  await using folder = await AppFolder.create(SHOP, {
    files: { 'app.ini': '', ...Object.fromEntries(files) },
    env,
  });
  await assertSameAsRender(folder);
});

test('a second export replaces the uploads and the values, and keeps added files', async () => {
  await using folder = await AppFolder.create(SHOP, { files: FILES, env });
  const { stderr } = await folder.must(...EXPORT);
  assert.match(stderr, /the chart contains \.\/app\.ini unencrypted/);
  await folder.write('chart/README.md', 'mine');
  await folder.edit('    files:\n      /etc/app.ini: { file: ./app.ini }\n', '');
  await folder.write('migrations/V2__b.sql', 'CREATE TABLE b (id INT);\n');
  await assertSameAsRender(folder);
  assert.ok(templated('helm4', folder).every(({ kind }) => kind !== 'Secret'));
  assert.equal(await readFile(join(folder.path, 'chart/README.md'), 'utf8'), 'mine');
  const values: unknown = parse(await readFile(join(folder.path, 'chart/values.yaml'), 'utf8'));
  assert.equal(valueAt(values, 'global', 'holdfast', 'image', 'digest'), DIGEST);
});

test('a values file is merged in, and the environments are left out', async () => {
  const files = { ...FILES, 'large.yaml': 'services: { web: { instances: { min: 5, max: 5 } } }\n' };
  const yaml = `${SHOP}environments: { production: { context: production } }\n`;
  await using folder = await AppFolder.create(yaml, { files, env });
  await folder.must(...EXPORT, '--values', 'large.yaml');
  const app = templated('helm4', folder).find(({ kind }) => kind === 'App');
  assert.equal(valueAt(app, 'spec', 'services', 'web', 'instances', 'min'), 5);
  assert.equal(valueAt(app, 'spec', 'environments'), undefined);
});

const REFUSED: readonly (readonly [what: string, yaml: string, args: readonly string[], message: RegExp])[] =
  [
    [
      'a tag without a cluster',
      SHOP.replace(`@${DIGEST}`, ''),
      EXPORT,
      /imagetools inspect registry.example\/web:1/,
    ],
    ["no image of Holdfast's own", SHOP, ['export', 'chart'], /--holdfast-image IMAGE@DIGEST/],
    [
      'an env file',
      SHOP.replace('    files:', '    envFrom: [{ file: prod.env }]\n    files:'),
      EXPORT,
      /kubectl create secret generic shop-web-env-1 --from-env-file=prod.env/,
    ],
    [
      'a file with a password',
      SHOP.replace('./app.ini', './mail.ini'),
      EXPORT,
      /kubectl create secret generic shop-web-etc-app-ini --from-file=content=.\/mail.ini/,
    ],
    ['a namespace without a context', SHOP, [...EXPORT, '--namespace=a'], /needs --context/],
    ['a folder with other files', SHOP, EXPORT.with(1, '.'), /not from an earlier export/],
    ['a file in place of the folder', SHOP, EXPORT.with(1, 'app.ini'), /cannot be used as a folder/],
  ];

for (const [what, yaml, args, message] of REFUSED)
  test(`${what} is refused, and nothing is written`, async () => {
    const files = { ...FILES, 'prod.env': 'A=hunter2\n', 'mail.ini': 'password = hunter2\n' };
    await using folder = await AppFolder.create(yaml, { files, env });
    const { code, stderr } = await folder.run(args);
    assert.equal(code, 2, stderr);
    assert.match(stderr, message);
    assert.doesNotMatch(stderr, /hunter2/);
    assert.ok(!['chart', 'values.yaml'].some((name) => existsSync(join(folder.path, name))));
  });
