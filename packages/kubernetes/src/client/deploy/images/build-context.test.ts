import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import type { Build } from '@holdfast/spec';
import { contentTag, resolveBuild } from './build-context.ts';

const IGNORE = '\uFEFF# comment\r\n*.md\r\nvendor\r\n!vendor/own/*.js\r\n**/*.log\r\n';
const BASE = { Dockerfile: 'FROM scratch', '.dockerignore': IGNORE, 'main.js': '1', 'vendor/own/a.txt': '' };

async function tagOf(
  files: Record<string, string>,
  build: Partial<Build> = {},
  platform = 'linux/amd64',
): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-context-'));
  try {
    for (const [path, content] of Object.entries({ ...BASE, ...files })) {
      await mkdir(dirname(join(folder, path)), { recursive: true });
      await writeFile(join(folder, path), content);
    }
    return await contentTag(resolveBuild({ context: '.', ...build }, folder, platform));
  } finally {
    await rm(folder, { recursive: true });
  }
}

test('ignored files, Git and the location of the folder do not change the tag', async () => {
  assert.equal(
    await tagOf({ 'a.md': '', 'vendor/b.js': '', 'a.log': '', '.git/index': '' }),
    await tagOf({}),
  );
});

test('everything that reaches the build changes the tag', async () => {
  const tags = await Promise.all([
    tagOf({}),
    tagOf({ 'main.js': '2' }),
    tagOf({ 'docs/a.md': '' }),
    tagOf({ 'A.MD': '' }),
    tagOf({ 'vendor/own/a.js': '' }),
    tagOf({ Dockerfile: 'FROM other' }),
    tagOf({}, { target: 'web' }),
    tagOf({}, { args: { A: '1' } }),
    tagOf({}, {}, 'linux/arm64'),
  ]);
  assert.equal(new Set(tags).size, tags.length);
});

test("the Dockerfile's own ignore file takes precedence", async () => {
  const own = { 'Dockerfile.dockerignore': '*.js' };
  assert.equal(await tagOf({ ...own, 'main.js': '2' }), await tagOf(own));
});

test('a context without its Dockerfile is refused', async () => {
  await assert.rejects(tagOf({}, { dockerfile: 'Other' }), /there is no Other in/);
  await assert.rejects(tagOf({}, { context: 'main.js' }), /is not a folder/);
});
