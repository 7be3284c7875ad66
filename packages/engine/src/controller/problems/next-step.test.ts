import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blockedText, type MemberReport } from '@holdfast/mariadb-ha/testing';
import { HEALTHY, REPLICA, service } from '../../../test/statuses.ts';
import type { AppStatus } from '../control.ts';
import { problemsOf } from './find-problems.ts';

function nextStep(changes: Partial<AppStatus>): string {
  const [first] = problemsOf({ ...HEALTHY, ...changes });
  return `${first?.advice?.split(':')[0] ?? '-'} ${first?.command}`;
}

test('a database outage says to wait while the servers can recover, and to act otherwise', () => {
  const killed = { ...REPLICA, state: 'starting', problem: 'its agent: killed by SIGKILL' };
  const hung = { ...REPLICA, state: 'unready', problem: 'its agent does not respond' };
  const database = { topology: 'replication', state: 'unready' };
  assert.deepEqual(
    [
      { ...database, members: [killed, REPLICA, REPLICA] },
      { ...database, members: [hung, REPLICA, REPLICA] },
      { ...database, members: [killed, hung, hung] },
      { topology: 'single', state: 'failed' },
      { topology: 'external', state: 'unready' },
    ].map((one) => nextStep({ database: one })),
    [
      'Wait database status',
      'Wait database status',
      'Act database status',
      'Act logs database',
      'Act status',
    ],
  );
});

test('an outage of a service says to act once restarts do not help, and sends nobody to a log that does not exist', () => {
  assert.deepEqual(
    [
      { state: 'dead', problem: 'exit code 1' },
      { state: 'dead', problem: 'exit code 1', failed: true },
      { state: 'unready', problem: '/ready answers 500' },
      { state: 'starting', problem: 'web: ErrImagePull', failed: true },
    ].map((instance) => nextStep({ services: [service('web', instance)] })),
    ['Wait logs web-1', 'Act logs web-1', 'Act logs web-1', 'Act status'],
  );
  assert.equal(nextStep({ backup: { state: 'failed', to: 's3' } }), '- backup status');
});

test('the servers to bring back are those that are missing, and not the one that waits for them', () => {
  const servers = [{ id: 'db' }, { id: 'db-2', data: { hasData: false } }, { id: 'db-3' }] as MemberReport[];
  const problem = blockedText(
    { kind: 'ask', why: 'db may have later writes', awaited: 'unresponsive' },
    servers,
    null,
  );
  const members = servers.map(({ id }) => ({
    ...REPLICA,
    id,
    state: 'unready',
    ...(id === 'db-2' && { problem }),
  }));
  const [first] = problemsOf({
    ...HEALTHY,
    database: { topology: 'galera', state: 'unready', problem, members },
  });
  assert.match(first?.advice ?? '', /^Act: bring back db and db-3\./);
});

test('writes that wait for hung replicas are an outage, although the primary is ready', () => {
  const hung = { ...REPLICA, state: 'unready', problem: 'its agent does not respond' };
  const primary = { ...REPLICA, role: 'primary' };
  const database = { topology: 'replication', state: 'ready', members: [primary, hung, hung] };
  assert.deepEqual(
    [database, { ...database, commitsAlone: true }, { ...database, members: [primary, REPLICA, hung] }].map(
      (one) => nextStep({ database: one }),
    ),
    ['Act database status', '- database status', '- database status'],
  );
});

test('a router that may never have run is not said to be down or to start again', () => {
  const words = (router: AppStatus['router']): string => {
    const [first] = problemsOf({ ...HEALTHY, router });
    return `${first?.effect} ${first?.advice}`;
  };
  const first = 'No router is ready, so no request is served. Wait: Holdfast is starting it.';
  assert.equal(words({ state: 'absent' }), first);
  assert.equal(words({ state: 'starting', problem: 'HAProxy does not listen' }), first);
  assert.match(words({ state: 'absent', problem: 'killed by SIGKILL' }), /starts it again/);
});
