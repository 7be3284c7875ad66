import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleTimes, zoneOf } from './live-time-zone.ts';

/** Returns the UTC offset in hours at local noon. */
function offsetIn(timeZone: string, time: string): number {
  const at = new Date(`${time.replace(' ', 'T')}Z`);
  const parts = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' }).formatToParts(at);
  return Number(/GMT([+-]\d+)/.exec(parts.at(-1)?.value ?? '')?.[1] ?? 0);
}

test('a time zone is recognized by how it converts sample times', () => {
  for (const zone of ['UTC', 'Europe/Berlin', 'America/New_York', 'Asia/Tokyo', 'Australia/Sydney']) {
    const offsets = sampleTimes.map((time) => offsetIn(zone, time));
    const seconds = sampleTimes.map(
      (time, at) => Date.parse(`${time}Z`) / 1_000 - 3_600 * (offsets[at] ?? 0),
    );
    const found = zoneOf(seconds);
    assert.deepEqual(
      sampleTimes.map((time) => offsetIn(found, time)),
      offsets,
      zone,
    );
  }
});

test('times that match no time zone are treated as UTC', () => {
  assert.equal(zoneOf(sampleTimes.map(() => 0)), 'UTC');
});
