/** Helm reads YAML with the same library as kubectl, so it shows what both make of the YAML that Holdfast writes. */
import assert from 'node:assert/strict';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parse, stringify } from 'yaml';
import { toYaml } from '@holdfast/base/yaml';
import { helm } from './helm.ts';

const WORDS = ['yes', 'No', 'on', 'OFF', 'y', '~', '.0', '.inf', '1_000', '0X1F', '1:30', '2027-01-03', '='];

async function readByHelm(values: string): Promise<unknown> {
  await using chart = await mkdtempDisposable(join(tmpdir(), 'chart-'));
  await mkdir(join(chart.path, 'templates'));
  await writeFile(join(chart.path, 'Chart.yaml'), 'apiVersion: v2\nname: echo\nversion: 1.0.0\n');
  await writeFile(join(chart.path, 'templates', 'echo.yaml'), '{{ toJson .Values }}');
  await writeFile(join(chart.path, 'values.yaml'), values);
  const { code, stdout, stderr } = helm('helm4', ['template', chart.path]);
  assert.equal(code, 0, stderr);
  return parse(stdout);
}

test('text that looks like a number, a boolean or a date stays text for Helm and for Holdfast', async () => {
  const numberLike = fc.string({ unit: fc.constantFrom(...'0019_.+-:eEbBoOxXfp'.split('')), maxLength: 6 });
  const values = { texts: [...WORDS, ...(await fc.sample(numberLike, { numRuns: 5_000 }))], on: 1.5 };
  assert.deepEqual(await readByHelm(toYaml(values)), values);
  assert.deepEqual(parse(toYaml(values)), values);
});

test('Helm changes such text when it is quoted only as YAML 1.2 requires', async () => {
  assert.deepEqual(await readByHelm(stringify({ texts: ['on', '0X1F'] })), { texts: [true, 31] });
});
