import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { keptScale } from './kept-scale.ts';

function app(max: number, names: readonly string[] = ['pages', 'shop']): App {
  const service = { run: 'x', instances: { min: 2, max } };
  return appFromData({
    name: 'town',
    services: Object.fromEntries(names.map((name) => [name, service])),
    routes: { '/': 'pages' },
  });
}

const settings = { restarts: {}, scale: { pages: 3, shop: 4 } };

test("a manual instance count holds until the file changes that service's scale", () => {
  const active = app(5);
  assert.deepEqual(keptScale(active, settings.scale, app(5)), { pages: 3, shop: 4 });
  assert.deepEqual(keptScale(active, settings.scale, app(6)), {});
  assert.deepEqual(keptScale(active, settings.scale, app(5, ['pages'])), { pages: 3 });
});

test("a manual count outside the file's bounds is dropped", () => {
  const active = app(3);
  assert.deepEqual(keptScale(active, settings.scale, app(3)), { pages: 3 });
});
