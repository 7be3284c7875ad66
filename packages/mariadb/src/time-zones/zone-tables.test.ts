import assert from 'node:assert/strict';
import { test } from 'node:test';
import { installedZones } from './installed-zones.ts';
import { offsetChanges } from './offset-changes.ts';
import { timeZoneTables } from './zone-tables.ts';

test('offset changes are found to the second', () => {
  const changes = offsetChanges('Europe/Berlin');
  const summer = Date.parse('2024-03-31T01:00:00Z') / 1_000;
  const winter = Date.parse('2024-10-27T01:00:00Z') / 1_000;
  assert.deepEqual(
    changes.filter(({ at }) => at >= summer && at <= winter),
    [
      { at: summer, offset: 7_200 },
      { at: winter, offset: 3_600 },
    ],
  );
  assert.deepEqual(offsetChanges('Asia/Kolkata'), [{ at: -(2 ** 31), offset: 19_800 }]);
});

test("the server's tables get a row for each zone and change", () => {
  assert.deepEqual(timeZoneTables([{ names: ['UTC', 'Zulu'], changes: offsetChanges('UTC') }]), [
    "INSERT INTO time_zone VALUES (1,'N');",
    "INSERT INTO time_zone_name VALUES ('UTC',1),\n('Zulu',1);",
    "INSERT INTO time_zone_transition_type VALUES (1,0,0,0,'');",
    'INSERT INTO time_zone_transition VALUES (1,-2147483648,0);',
  ]);
});

test("the system's zone files agree with Node's data, and no change is listed twice", async () => {
  const zones = await installedZones();
  for (const name of ['Europe/Berlin', 'America/New_York', 'Asia/Kolkata', 'UTC']) {
    const [zone, ...others] = zones.filter(({ names }) => names.includes(name));
    assert.deepEqual(zone?.changes, offsetChanges(name), name);
    assert.equal(others.length, 0);
  }
  const statements = timeZoneTables(zones);
  assert.ok(statements.every((statement) => statement.length < 60_000));
});
