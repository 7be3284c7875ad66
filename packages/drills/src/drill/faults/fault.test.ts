import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceStatus, ServiceStatus } from '@holdfast/engine/status';
import { victimOf } from './fault.ts';

function service(name: string, each: readonly Partial<InstanceStatus>[]): ServiceStatus {
  const usual = {
    state: 'ready',
    pid: 1,
    address: 'a:1',
    incarnation: '',
    since: 0,
    failures: 0,
    failed: false,
  };
  const instances = each.map((own, index) => ({ ...usual, id: `${name}-${index + 1}`, ...own }));
  const stateful = each.some(({ sessions }) => sessions !== undefined);
  return { name, stateful, wanted: each.length, ready: each.length, instances };
}

function victimAmong(...services: ServiceStatus[]): string {
  const app = { routes: [{ path: '/', service: 'web' }] };
  return victimOf({ status: { services }, app }, (one): one is InstanceStatus => one.state === 'ready').id;
}

test('the victim has the most sessions of all, however many instances its service has', () => {
  const web = service('web', [{ sessions: 1 }, { sessions: 2 }, { sessions: 0 }]);
  assert.equal(victimAmong(web, service('login', [{ sessions: 18 }, { sessions: 22 }])), 'login-2');
});

test('without sessions the victim is one that users reach, and a worker last', () => {
  const worker = service('mail', [{ address: '' }, { address: '' }, { address: '' }]);
  const inner = service('prices', [{}, {}]);
  assert.equal(victimAmong(worker, inner, service('cart', [{ sessions: 0 }]), service('web', [{}])), 'web-1');
  assert.equal(victimAmong(worker, inner), 'prices-1');
});
