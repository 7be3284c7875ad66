import assert from 'node:assert/strict';
import { test } from 'node:test';
import { evictionTimeout, evsTimeouts, galeraLines } from './options.ts';

const options = {
  provider: '/galera.so',
  id: 'a',
  address: 'a:1',
  members: [],
  begins: true,
  position: undefined,
};

function evsOf(failoverTimeout?: number): Record<string, string | undefined> {
  const lines = galeraLines({ ...options, ...(failoverTimeout && { failoverTimeout }) }, 1);
  return Object.fromEntries(
    [...lines.matchAll(/evs\.(\w+)=PT([\d.]+)S/g)].map(([, name = '', s]) => [name, s]),
  );
}

test('by default an unresponsive server is evicted after a second', () => {
  assert.deepEqual(evsOf(), {
    inactive_check_period: '0.1',
    keepalive_period: '0.25',
    join_retrans_period: '0.2',
    suspect_timeout: '1',
    inactive_timeout: '4',
    install_timeout: '2',
  });
});

test('timeouts grow with the failover timeout, and keepalives stay as frequent as they are', () => {
  assert.deepEqual(evsOf(20_000), {
    ...evsOf(),
    suspect_timeout: '10',
    inactive_timeout: '40',
    install_timeout: '20',
  });
  assert.equal(
    evsTimeouts(3_000),
    'evs.suspect_timeout=PT1.5S;evs.inactive_timeout=PT6S;evs.install_timeout=PT3S',
  );
});

test('a server that starts under overload has the timeouts that the others have', () => {
  assert.ok(galeraLines({ ...options, currentTimeout: 16_000 }, 1).includes(evsTimeouts(16_000)));
});

test('a very short failover timeout gives the shortest values that Galera accepts', () => {
  assert.deepEqual(evsOf(100), evsOf(1_000));
});

test("a member's own load raises its timeout to twice the lease's at most, while a primary publishes that", () => {
  const timeouts = { base: 2_000, current: 4_000, failovers: 0 };
  for (const state of ['active', 'promoting'] as const) {
    assert.equal(evictionTimeout(4_000, { state, timeouts }), 4_000);
    assert.equal(evictionTimeout(32_000, { state, timeouts }), 8_000);
  }
  assert.equal(evictionTimeout(32_000, { state: 'released', timeouts }), 32_000);
  assert.equal(evictionTimeout(32_000, { state: 'promoting', timeouts: null }), 32_000);
});
