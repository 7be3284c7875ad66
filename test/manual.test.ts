/** Checks what the manual tells readers to copy: how they start Holdfast, and the recipes' files. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';

const read = (file: string): string => readFileSync(file, 'utf8');

/** These pages run their commands in a clone, where npx finds the clone's own program. */
const IN_A_CLONE = ['README.md', 'examples/community/README.md'];
/** Holdfast is not on npm, so anywhere else such a command would fetch and run a stranger's package. */
const FETCHES_BY_NAME = /\b(npx|bunx|npm\s+exec|(pnpm|yarn)\s+dlx)\s+(-\S*\s+)*holdfast\b/;

test('outside a clone, no page starts Holdfast through npx', () => {
  const pages = globSync(['*.md', '{charts,docs,examples,images}/**/*.md'], { exclude: ['**/node_modules'] });
  assert.ok(pages.includes('docs/getting-started/running-your-application.md'));
  assert.deepEqual(
    pages.filter((page) => !IN_A_CLONE.includes(page) && FETCHES_BY_NAME.test(read(page))),
    [],
  );
  for (const page of IN_A_CLONE)
    assert.match(read(page).split(FETCHES_BY_NAME)[0] ?? '', /\ba clone\b/, page);
});

test('each way to fetch it by name is recognised, and other uses of npx are not', () => {
  for (const text of ['npx holdfast up', '`npx\nholdfast`', 'npx -y holdfast@1', 'npm exec -- holdfast up'])
    assert.match(text, FETCHES_BY_NAME);
  assert.doesNotMatch('npx prisma migrate deploy && holdfast up', FETCHES_BY_NAME);
});

test('every complete holdfast.yaml in a recipe is valid', () => {
  const files = globSync('docs/recipes/*.md').flatMap((page) =>
    [...read(page).matchAll(/^```yaml\n(name: [^]*?)^```$/gm)].map(([, file = '']) => ({ page, file })),
  );
  assert.ok(files.length >= 4);
  for (const { page, file } of files) parseApp(file, page);
});
