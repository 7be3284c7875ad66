import assert from 'node:assert/strict';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { withExplicitContext } from './connection.ts';

const KUBECONFIG = `current-context: staging
contexts:
  - { name: staging, context: { cluster: one, namespace: shop } }
  - { name: live, context: { cluster: two } }
`;

test('the current context and its namespace are resolved, and explicit ones are kept', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-place-'));
  const env = { KUBECONFIG: join(folder.path, 'config') };
  await writeFile(env.KUBECONFIG, KUBECONFIG);
  for (const [given, named] of [
    [{ context: '.' }, { context: 'staging', namespace: 'shop' }],
    [{ context: 'live' }, { context: 'live', namespace: 'default' }],
    [
      { context: '.', namespace: 'other' },
      { context: 'staging', namespace: 'other' },
    ],
  ] as const)
    assert.deepEqual(await withExplicitContext({ ...given, env }), { ...named, env });
});
