import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differingSettings, type ServerSettings } from './server-settings.ts';

const MODES = ['STRICT_TRANS_TABLES', 'ERROR_FOR_DIVISION_BY_ZERO', 'NO_ENGINE_SUBSTITUTION'];
const OWN = { zone: 'UTC', offsets: [0, 0, 0], modes: [...MODES, 'NO_AUTO_CREATE_USER'] };
const lines = (source: Partial<ServerSettings>): string[] =>
  differingSettings({ ...OWN, ...source }, OWN).map(({ line }) => line);

test('a time zone is compared by its offsets throughout the year, and not by its name', () => {
  assert.deepEqual(lines({ zone: '+00:00' }), []);
  assert.deepEqual(lines({ zone: 'NST', offsets: [-12_600, -12_600, -12_600] }), ["time_zone: '-03:30'"]);
  assert.deepEqual(lines({ zone: 'Europe/London', offsets: [0, 0, 3_600] }), ['time_zone: Europe/London']);
  assert.match(lines({ zone: 'GMT', offsets: [0, 0, 3_600] }).join(), /AREA\/CITY/);
});

test("another sql_mode is reported, unless it is MySQL's stricter default", () => {
  assert.deepEqual(lines({ modes: MODES.slice(0, 2) }), []);
  assert.deepEqual(lines({ modes: [] }), ["sql_mode: ''"]);
  assert.deepEqual(lines({ modes: [...MODES, 'ONLY_FULL_GROUP_BY', 'NO_ZERO_DATE', 'NO_ZERO_IN_DATE'] }), []);
  assert.match(lines({ modes: [...MODES, 'ANSI_QUOTES'] }).join(), /^sql_mode: 'ANSI_QUOTES,ERROR/);
});
