import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeZonesIn } from './named-time-zones.ts';

test('time zones are found where SQL text names them', () => {
  const texts = [
    "SET time_zone = 'Europe/Berlin'",
    `SELECT CONVERT_TZ(a, "UTC", 'America/Argentina/Buenos_Aires')`,
    "SET time_zone = 'SYSTEM'",
    "SET time_zone = '+02:00'",
    "INSERT INTO t VALUES ('Asia/Tokyo')",
  ];
  assert.deepEqual(timeZonesIn(texts), ['Europe/Berlin', 'UTC', 'America/Argentina/Buenos_Aires']);
});
