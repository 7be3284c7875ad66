import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toYaml } from '@holdfast/base/yaml';
import { fileLines } from './operations/production/file-lines.ts';
import { productionChecklist, type ChecklistItem } from './operations/production/checklist.ts';
import { parseMergedApp } from '@holdfast/spec/testing';
import { renderLines } from './doctor.ts';

const web = { run: 'node web.js', image: 'web' };
const FILES: Readonly<Record<string, object>> = {
  'one service': { services: { web } },
  'a first deployment': {
    services: { web: { ...web, instances: { min: 1 } } },
    database: { topology: 'single' },
    testing: true,
  },
  'keys that are partly there': {
    services: {
      web: { ...web, instances: { min: 1, max: 1 }, resources: { limits: { cpu: '100m', memory: '64Mi' } } },
      api: { ...web, resources: { cpu: '2' } },
    },
    routes: { '/': 'web' },
    router: { instances: 1, ingress: { host: 'shop.example.com' } },
    database: {
      topology: 'replication',
      instances: 2,
      storage: '50000Gi',
      resources: { limits: { cpu: '1' } },
    },
    backup: { to: '../archive', keep: '7d' },
    notify: { webhook: { secret: 'shop', key: 'webhook' } },
  },
};

function check(text: string, isCluster: boolean): { items: ChecklistItem[]; printed: string[] } {
  const { app, spec } = parseMergedApp([{ name: 'holdfast.yaml', text }]);
  const items = productionChecklist(app, { isCluster, flags: '' });
  return {
    items,
    printed: fileLines(
      items.flatMap(({ settings = [] }) => settings),
      spec,
    ).map(renderLines),
  };
}

/** Does what a person would: finds the key that the heading names, pastes the text there, and deletes the lines that it replaces. */
function paste(text: string, printed: string): string {
  const lines = text.trimEnd().split('\n');
  const path = /^# under (.*)$/m.exec(printed)?.[1]?.split('.') ?? [];
  const at = path.reduce((from, key, depth) => lines.indexOf(`${'  '.repeat(depth)}${key}:`, from) + 1, 0);
  const end = lines.findIndex((line, index) => index >= at && !line.startsWith('  '.repeat(path.length)));
  const keys = printed
    .split('\n')
    .flatMap((line) => new RegExp(`^ {${2 * path.length}}\\w+:`).exec(line) ?? []);
  const isReplaced = (line: string, index: number): boolean =>
    index >= at && (end < 0 || index < end) && keys.some((key) => line.startsWith(key));
  return `${lines
    .filter((line, index) => !isReplaced(line, index))
    .toSpliced(at, 0, printed)
    .join('\n')}\n`;
}

for (const [name, file] of Object.entries(FILES))
  for (const isCluster of [false, true])
    test(`pasting the lines of doctor --production completes ${name} on ${isCluster ? 'a cluster' : 'a machine'}`, () => {
      const text = toYaml({ name: 'shop', ...file });
      const before = check(text, isCluster);
      assert.ok(before.items.some(({ ok }) => !ok));
      const after = check(before.printed.reduce(paste, text), isCluster);
      assert.deepEqual(
        after.items.filter(({ ok, warning }) => !ok || warning === true),
        [],
      );
      assert.deepEqual(after.printed, []);
    });

test('a service that must not run twice gets a warning, and no second instance', () => {
  const { items, printed } = check(
    toYaml({
      name: 'shop',
      services: { web: { ...web, strategy: 'recreate', instances: { min: 1, max: 1 } } },
    }),
    false,
  );
  assert.equal(items.find(({ check: name }) => name === 'instances')?.warning, true);
  assert.doesNotMatch(printed.join(''), /min/);
});
