import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from './lease.ts';
import { outageText } from './outage.ts';

const LEASE: DatabaseLease = { ...NO_LEASE, primary: 'a', state: 'active', standby: { id: 'b', life: '1' } };
const READY = { role: 'replica', state: 'ready' };
const KILLED = { role: 'replica', state: 'starting', problem: 'killed by SIGKILL' };
const HUNG = { role: 'replica', state: 'unready', problem: 'its agent does not respond' };

function textOf(a: typeof READY, b: typeof READY, lease: Partial<DatabaseLease> = {}): string | undefined {
  return outageText({ ...LEASE, ...lease }, [
    { id: 'a', ...a },
    { id: 'b', ...b },
  ]);
}

test('an outage names the server that died, and who can take over or why nobody can', () => {
  assert.equal(
    textOf(KILLED, HUNG),
    'The primary a is down: killed by SIGKILL. Only the standby b could take over, but it is down: its agent does not respond.',
  );
  assert.match(textOf(KILLED, READY) ?? '', /standby b has every acknowledged write, and can take over/);
  assert.match(textOf(KILLED, READY, { standby: null }) ?? '', /none is known to have every/);
  assert.match(textOf(READY, HUNG) ?? '', /^a has stopped being the primary/);
  assert.match(textOf(KILLED, HUNG, { topology: 'galera' }) ?? '', /none is in sync with a majority/);
});

test('a serving primary, a switchover, a start and a blocked election are not described as a death', () => {
  const starting = { role: 'replica', state: 'starting' };
  assert.equal(textOf({ ...READY, role: 'primary' }, HUNG), undefined);
  assert.equal(textOf(READY, READY, { state: 'released' }), undefined);
  assert.equal(textOf(starting, starting), undefined);
  assert.equal(textOf(KILLED, HUNG, { blocked: 'Holdfast waits' }), undefined);
});
