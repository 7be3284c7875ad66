import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { loadAssets } from '../src/assets.ts';

test("the page's one style sheet has all of its styles", async () => {
  const { 'style.css': bundled = '' } = await loadAssets();
  const folder = new URL('../src/page/styles/', import.meta.url);
  for (const name of await readdir(folder))
    assert.ok(bundled.includes(await readFile(new URL(name, folder), 'utf8')), name);
});
