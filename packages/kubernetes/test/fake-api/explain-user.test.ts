/**
 * `explain` on Kubernetes, which reads the published table and its history, and queries the routers through the API
 * server.
 */
import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { test, type TestContext } from 'node:test';
import { equallyWeighted, type Explanation } from '@holdfast/router/tables';
import { ownerOf, steadyTable } from '@holdfast/router/testing';
import { parseApp } from '@holdfast/spec/parse';
import { ownersData } from '../../src/platform/objects/owner-table-data.ts';
import { explainUser } from '../../src/client/explain-user.ts';
import { fakeApi, json, refuse, type Asked } from '@holdfast/kube/testing/fake-api';

const APP = parseApp(
  'name: shop\nservices:\n  login: { run: x, stateful: { key: { header: u } } }\nroutes: { /: login }\n',
  'holdfast.yaml',
);
const TABLE = steadyTable(undefined, 'login', equallyWeighted(['login-a', 'login-b']));
const OWNER = ownerOf(TABLE, 'ann') ?? '';
const OTHER = OWNER === 'login-a' ? 'login-b' : 'login-a';
/** The number of users with a session on each instance. */
const SESSIONS = 7;

const routers = ['shop-router-1', 'shop-router-2'].map((name) => ({
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
}));

/**
 * The first router does not respond. The second reports that ann has a sticky session on an instance other than the
 * owner.
 */
function answer({ path }: Asked, response: ServerResponse): void {
  if (path.includes('router-1')) return refuse(response, 503, 'ServiceUnavailable');
  if (path.endsWith('/pins/login')) return json(response, { instance: OTHER });
  if (path.includes('/instances/login/')) return json(response, { closed: false, users: SESSIONS });
  if (path.endsWith('/configmaps/shop-login-owners'))
    return json(response, {
      metadata: { name: 'shop-login-owners' },
      data: ownersData(undefined, { table: TABLE, at: 5, reason: '2 owners' }),
    });
  if (path.endsWith('/pods')) return json(response, { metadata: {}, items: routers });
  return json(response, { metadata: { name: 'shop-internal' }, data: { token: 'dG9rZW4=' } });
}

async function asked(t: TestContext, changes: readonly string[], reply = answer): Promise<Explanation> {
  const { client } = await fakeApi(t, reply);
  const ref = { namespace: 'default', name: 'shop' };
  return explainUser(client, ref, APP, { key: 'ann', service: undefined, changes });
}

test('the owner, the session and the last move are reported as on a machine', async (t) => {
  const found = await asked(t, []);
  assert.deepEqual([found.owner, found.servedBy, found.pinned], [OWNER, OTHER, true]);
  assert.deepEqual(found.moves, [{ epoch: 1, at: 5, reason: '2 owners', from: null, to: OWNER }]);
  assert.equal(found.whatIf, undefined);
});

test('a prediction counts the users that the routers know of', async (t) => {
  const { whatIf } = await asked(t, [`-${OTHER}`]);
  assert.deepEqual([whatIf?.owner, whatIf?.users], [OWNER, SESSIONS]);
  assert.match(String(whatIf?.words[0]), new RegExp(`stays at ${OTHER} until`));
});

test('without permission to query the routers, the rest is still reported', async (t) => {
  const found = await asked(t, ['+1'], (one, response) =>
    one.path.includes('/proxy/') ? refuse(response, 403, 'Forbidden') : answer(one, response),
  );
  assert.deepEqual([found.owner, found.pinned, found.whatIf?.users], [OWNER, false, undefined]);
  assert.match(found.reason, /you lack the permission/);
});
