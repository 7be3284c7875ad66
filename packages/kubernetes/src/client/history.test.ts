import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { History, ServiceStatus } from '@holdfast/engine/status';
import { apiError, type KubeClient, type ResourceType } from '@holdfast/kube';
import { clusterHistory } from './history.ts';

const ROUTER = {
  metadata: { name: 'router-a', namespace: 'shop' },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
};
const forbidden = (): Promise<never> =>
  Promise.reject(apiError('read', 403, Buffer.from('{"message":"no"}')));

/** The API server forwards no port, and its proxy responds with `response`. */
function historyWith(
  response: Response,
  services: readonly ServiceStatus[] = [],
  changes: object = {},
): Promise<History> {
  const client = {
    get: () => Promise.resolve(undefined),
    list: ({ kind }: ResourceType) => Promise.resolve({ items: kind === 'Pod' ? [ROUTER] : [] }),
    forward: forbidden,
    open: () => Promise.resolve(response),
    ...changes,
  } as unknown as KubeClient;
  return clusterHistory({ client, ref: { namespace: 'shop', name: 'shop' } }, services);
}

test('missing permissions give notes instead of an error', async () => {
  const { notes } = await historyWith(new Response(), [], { get: forbidden, list: forbidden });
  assert.match(
    notes.join('\n'),
    /^Traffic is missing, because you lack a permission.*\nThe timeline is missing, because you lack/,
  );
  assert.match((await historyWith(new Response('{}', { status: 403 }))).notes.join(), /lack a permission/);
});

test('with handoff, only the newest sample has sessions, and a note says so', async () => {
  const traffic = [{ service: 'web', requests: [1, 2], errors: [0, 0], latency: [3, 3] }];
  const service = {
    name: 'web',
    copies: {},
    instances: [{ sessions: 4 }, { sessions: 5 }],
  } as unknown as ServiceStatus;
  const history = await historyWith(Response.json({ times: [10_000, 20_000], traffic }), [service]);
  assert.deepEqual(history.traffic, [{ ...traffic[0], sessions: [null, 9] }]);
  assert.match(history.notes.join(), /current number of sessions is known for web/);
});
