import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { codeHash } from './own-build.ts';

function hashOf(files: Readonly<Record<string, string>>, manifest = '{}'): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-code-'));
  try {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
    return codeHash(folder, manifest);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test('the hash of the code changes with code and dependencies, and not with its location, tests or types', () => {
  const files = { 'main.ts': 'a', 'ledger/serve.js': 'b' };
  const hash = hashOf(files);
  assert.equal(hashOf({ ...files, 'main.test.ts': 'x', 'main.d.ts': 'x', 'main.ts.swp': 'x' }), hash);
  assert.notEqual(hashOf({ ...files, 'ledger/serve.js': 'c' }), hash);
  assert.notEqual(hashOf(files, '{"dependencies":{}}'), hash);
});

test("a bundle's hash is that of its entry point, which names every other file by its content", () => {
  const files = { 'program/main.js': 'import "./chunk-A.js"', 'program/chunk-A.js': 'a' };
  assert.equal(hashOf({ ...files, 'program/chunk-OLD.js': 'x' }), hashOf(files));
  assert.notEqual(hashOf({ ...files, 'program/main.js': 'import "./chunk-B.js"' }), hashOf(files));
});
