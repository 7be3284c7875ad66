import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startVerb } from './command.ts';

const LIST_MODULES = `import { registerHooks } from 'node:module';
registerHooks({ load: (url, context, next) => { console.error(url); return next(url, context); } });`;

test('with a variant, the program runs from the sources that the variant can patch', async () => {
  const variant = `data:text/javascript,${encodeURIComponent(LIST_MODULES)}`;
  await using command = startVerb(['--version'], {}, { variant });
  const { code, stderr } = await command.ended;
  assert.equal(code, 0, stderr);
  assert.match(stderr, /\/packages\/cli\/src\/main\.ts$/m);
  assert.doesNotMatch(stderr, /\/dist\/program\//);
});
