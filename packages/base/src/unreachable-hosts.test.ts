import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unreachableEndsIn } from './unreachable-hosts.ts';

const unreachableIn = (table: string, byteOrder: 'BE' | 'LE'): string[] =>
  unreachableEndsIn(table, byteOrder, 4).map(({ host, port }) => `${host} ${port}`);

const HEAD =
  '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode';
const line = (remote: string, rest: string): string =>
  `   3: 0202A8C0:C350 ${remote} ${rest}        0        0 12345 2 0000000000000000 20 4 30 10 -1`;

test('a host is unreachable when data is unacknowledged after four timeouts', () => {
  const silent = line('0512C6C6:1F90', '01 0000003A:00000000 01:000000A0 00000004');
  assert.deepEqual(unreachableIn(`${HEAD}\n${silent}\n`, 'LE'), ['198.198.18.5 8080']);
  assert.deepEqual(unreachableIn(silent, 'BE'), ['5.18.198.198 8080']);
});

test('a host that acknowledges, has a zero window, or gets keepalive probes is not unreachable', () => {
  const table = [
    line('0512C6C6:1F90', '01 0000003A:00000000 01:00000010 00000003'),
    line('0512C6C6:1F90', '01 0000003A:00000000 04:00000010 00000009'),
    line('0512C6C6:1F90', '01 00000000:00000000 02:00000010 00000002'),
    line('0512C6C6:1F90', '02 00000001:00000000 01:00000010 00000005'),
    '',
  ];
  assert.deepEqual(unreachableIn(table.join('\n'), 'LE'), []);
});

test('IPv6 addresses are formatted as HAProxy formats them', () => {
  const remote = '000000FD00000000000000000100A8C0';
  const silent = line(`${remote}:1F90`, '01 0000003A:00000000 01:00000010 0000000A');
  assert.deepEqual(unreachableIn(silent, 'LE'), ['fd00::c0a8:1 8080']);
  const mapped = silent.replace(remote, '0000000000000000FFFF00000100A8C0');
  assert.deepEqual(unreachableIn(mapped, 'LE'), ['192.168.0.1 8080']);
});
