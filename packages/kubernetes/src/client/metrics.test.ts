import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BARE_STATUS } from '@holdfast/engine/testing/sample-observations';
import { clusterMetrics, type MetricsClient } from './metrics.ts';

const ref = { namespace: 'team', name: 'shop' };

const pod = (name: string, part: string, phase = 'Running'): object => ({
  metadata: { name, namespace: 'team', labels: { 'app.kubernetes.io/name': part } },
  status: { phase },
});
const APP_PODS = [
  pod('r', 'router'),
  pod('new', 'router', 'Pending'),
  pod('db', 'database'),
  pod('l', 'ledger'),
  pod('w', 'web'),
];
const CONTROLLERS = [pod('standby', 'holdfast'), pod('leader', 'holdfast')];
const BODIES: Readonly<Record<string, string>> = {
  'standby:8081/proxy/metrics?app=team/shop': '',
  'leader:8081/proxy/metrics?app=team/shop': '# TYPE reconciles_total counter\nreconciles_total 4\n',
  'db:8081/proxy/metrics': '# TYPE mysql_up gauge\nmysql_up 1\n',
  'l:8082/proxy/metrics': '# TYPE leading gauge\nleading 1\n',
};

/** An API server that forwards no ports, and proxies to every pod but the router. */
const client: MetricsClient = {
  forward: () => Promise.reject(new Error('forbidden')),
  open(_, path) {
    const body = BODIES[decodeURIComponent(path).split('/pods/')[1] ?? ''];
    return Promise.resolve(new Response(body, { status: body === undefined ? 403 : 200 }));
  },
  list: (_, selector) =>
    Promise.resolve({ items: selector?.namespace === undefined ? CONTROLLERS : APP_PODS } as never),
};

test('the metrics of the leader and of each pod are labelled, and a pod that cannot be reached is named', async () => {
  const { text, missing } = await clusterMetrics({ client, ref }, BARE_STATUS);
  assert.match(text, /^reconciles_total\{namespace="team",app="shop"\} 4$/m);
  assert.match(text, /^mysql_up\{namespace="team",app="shop",pod="db",member="db"\} 1$/m);
  assert.match(text, /^leading\{namespace="team",app="shop",pod="l"\} 1$/m);
  assert.deepEqual(missing, ['r: the response was 403; this needs get and create on pods/portforward']);
});

test('a caller who may only read the App gets what follows from its status', async () => {
  const list = (): Promise<never> => Promise.reject(new Error('forbidden'));
  const { text, missing } = await clusterMetrics({ client: { ...client, list }, ref }, BARE_STATUS);
  assert.match(text, /^holdfast_app_state\{namespace="team",app="shop",state="ready"\} 1$/m);
  assert.deepEqual(missing.toSorted(), [
    'routers, database and ledger: forbidden',
    "the controller's reconcile counts: forbidden",
  ]);
});
