import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { namesLike } from '@holdfast/mariadb/options';
import { serverConfig, type ServerConfigOptions } from './server-config.ts';
import { formerDefaults } from './upgrade-data.ts';
import { globalVariables } from '../settings/default-settings.ts';

const MANUAL = new URL('../../../../docs/guides/database-settings.md', import.meta.url);
const SINGLE: ServerConfigOptions = {
  folder: '/f',
  socketPath: '/s',
  port: 1,
  memory: 2 ** 35,
  runsAsRoot: false,
  temporary: 't',
  bindAddress: '*',
  isArchived: true,
  startsFenced: true,
  formerDefaults: formerDefaults('/f', '11.8.3'),
};
const GALERA = { provider: 'p', id: 'a', address: 'a', members: [], begins: true, position: undefined };

test('the manual lists every variable that Holdfast sets, so that no difference from a stock server is hidden', () => {
  const [, section = ''] = readFileSync(MANUAL, 'utf8').split('## Differences from a stock server');
  const listed = namesLike([...section.matchAll(/`([a-z_*]+)`/g)].map(([, name]) => name).join(' '));
  const files = [
    SINGLE,
    { ...SINGLE, replication: { serverId: 1, as: 'primary', runId: 'r' } } as const,
    { ...SINGLE, galera: GALERA },
    { ...SINGLE, galera: { ...GALERA, isMultiPrimary: true } },
  ].map((options) => serverConfig(options).defaultsFile);
  const names = [
    ...[...files.join('\n').matchAll(/^(?:loose-)?([a-z][a-z-]+)/gm)].map(([, name = '']) => name),
    ...[true, false].flatMap((isMember) => Object.keys(globalVariables({ ...SINGLE, isMember }))),
  ].map((name) => name.replaceAll('-', '_'));
  assert.deepEqual([...new Set(names.filter((name) => !listed.test(name)))], []);
  assert.ok(!listed.test('innodb_rollback_on_timeout'));
});
