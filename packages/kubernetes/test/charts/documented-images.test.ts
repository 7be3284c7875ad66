/** Checks that the images and chart values in docs/kubernetes/installation.md and the example's README exist. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { valueAt } from '@holdfast/base';
import { repository } from '../../../../test/cluster/run-script.ts';

const read = (path: string): Promise<string> => readFile(join(repository, path), 'utf8');
// The package's folder has the layout of the repository, and its Containerfile has the same stages.
const manual = `${await read('docs/kubernetes/installation.md')}${await read('examples/community/README.md')}`
  .replaceAll('dist/image/', 'images/')
  .replaceAll('"$HOLDFAST"', '.')
  .replaceAll(/"\$HOLDFAST\/(\S+)"/g, '$1');

test('each image that the manual builds is a stage of its file, and has the tag that the chart asks for', async () => {
  const builds = [...manual.matchAll(/for image in ([\w -]+); do\n +docker build (.+)/g)];
  const files = builds.map(([, , command = '']) => /--file (\S+) \.$/.exec(command)?.[1] ?? '');
  assert.deepEqual(files, ['images/Containerfile', 'examples/community/Containerfile']);
  for (const [at, [, images = '']] of builds.entries()) {
    const stages = new Set(
      [...(await read(files[at] ?? '')).matchAll(/^FROM .+ AS (\S+)$/gm)].map(([, name]) => name),
    );
    assert.deepEqual(
      images.split(' ').filter((image) => !stages.has(image)),
      [],
    );
  }
  const { appVersion } = parse(await read('charts/holdfast/Chart.yaml')) as { appVersion: string };
  assert.match(builds[0]?.[2] ?? '', new RegExp(`--tag \\$REGISTRY/\\$image:${appVersion} `));
});

test('each value that the manual sets is one of the chart', async () => {
  const installs = manual.matchAll(/helm install \w+ (charts\/\w+)((?:[^\n]*\\\n)*[^\n]*)/g);
  const unknown: string[] = [];
  for (const [, chart = '', options = ''] of installs) {
    const values: unknown = parse(await read(`${chart}/values.yaml`));
    const keys = [...options.matchAll(/--set ([\w.]+)=/g)].map(([, key = '']) => key);
    assert.ok(keys.length > 0, options);
    unknown.push(...keys.filter((key) => valueAt(values, ...key.split('.')) === undefined));
  }
  assert.deepEqual(unknown, []);
});
