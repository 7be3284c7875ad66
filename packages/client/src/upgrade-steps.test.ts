import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { upgradeFindings, type UpgradeFacts } from './upgrade-steps.ts';

const web = { run: 'node web.js', image: 'web:1' };

type Case = Partial<UpgradeFacts> & { readonly file?: object };

/** Returns a line for each finding, with doctor's marks. Without any facts, the installation is up to date. */
function linesOf({ file, ...facts }: Case): string[] {
  const app = appFromData({ name: 'shop', services: { web }, database: { topology: 'single' }, ...file });
  const current = { app, isCluster: true, flags: ' --context prod', cli: '0.6.0', controller: '0.6.0' };
  return upgradeFindings({ ...current, ...facts }).map(
    ({ ok, warning, found, remedy }) => `${ok && warning === true ? '!' : '✘'} ${found}: ${remedy}`,
  );
}

const database = (keys: object): object => ({ database: { topology: 'single', ...keys } });
const cache = (settings: object): object => database({ settings });
const proxy = (moved: number | undefined): Case => ({ oldProxy: { services: ['api', 'web'], moved } });
const unit = (node: string, isUserUnit = false): Case => ({ units: [{ path: '/unit', node, isUserUnit }] });
const BEFORE = { controller: '0.5.0' };
const NOTIFY = { notify: { webhook: { secret: 'chat', key: 'url' } } };
const COMMAND = { migrations: { run: 'rake db:migrate' } };
const RECREATE = { services: { web: { ...web, strategy: 'recreate' } } };
const NEWER = { mariadb: { installed: '11.8.2', used: ['11.8.1', '10.11.6'] } };

const STEPS: Readonly<Record<string, { says: RegExp; applies: readonly Case[]; not: readonly Case[] }>> = {
  'connections that the old proxy has moved': {
    says: /^! .*(has moved 3 connections|may have moved).*check your data/,
    applies: [proxy(3), proxy(undefined)],
    not: [proxy(0), BEFORE],
  },
  'values in notifications': {
    says: /^! notifications before 0\.6\.0/,
    applies: [{ ...BEFORE, file: NOTIFY }],
    not: [BEFORE, { file: NOTIFY }, { file: NOTIFY, controller: undefined }, { file: NOTIFY, cli: '0.7.0' }],
  },
  'schema changes that ran late': {
    says: /^! .*compare the schema/,
    applies: [
      { ...BEFORE, file: COMMAND },
      { ...BEFORE, file: { services: { web: { ...web, changesSchema: true } } } },
    ],
    not: [{ file: COMMAND }, { ...BEFORE, file: { migrations: { path: 'sql' } } }],
  },
  'the old proxy in pods': {
    says: /^! the pods of api and web .*: holdfast restart api --context prod; holdfast restart web --context prod$/,
    applies: [proxy(0)],
    not: [BEFORE, { ...proxy(0), isCluster: false }],
  },
  'the old proxy on a machine': {
    says: /^! .*holdfast up replaces it/,
    applies: [{ ...proxy(0), isCluster: false }],
    not: [{ ...BEFORE, isCluster: false }, proxy(0)],
  },
  'the query cache': {
    says: /^! .*query cache.* web: .*databaseProxy: false/,
    applies: [{ file: cache({ query_cache_type: true }) }, { file: cache({ query_cache_size: '16M' }) }],
    not: [
      BEFORE,
      { file: cache({ query_cache_type: false, query_cache_size: '16M' }) },
      { file: cache({ query_cache_size: 0 }) },
      { file: { ...cache({ query_cache_type: 1 }), services: { web: { ...web, databaseProxy: false } } } },
    ],
  },
  'database servers of 0.4.0': {
    says: /^✘ a Holdfast before 0\.5\.0 started database-2:/,
    applies: [{ oldServers: ['database-2'] }],
    not: [{ oldServers: [] }],
  },
  'a newer MariaDB': {
    says: /^✘ MariaDB 11\.8 .*install MariaDB 10\.11 again.*upgradeTo: "11\.8"/,
    applies: [NEWER, { ...NEWER, file: database({ upgradeTo: '11.4' }) }],
    not: [
      { ...NEWER, file: database({ upgradeTo: '11.8' }) },
      { mariadb: { installed: '11.8.2', used: ['11.8.1'] } },
    ],
  },
  "a system unit with a clone's Node": {
    says: /^! \/unit starts .*holdfast install-service$/,
    applies: [unit('/opt/holdfast/node_modules/node/bin/node')],
    not: [unit('/usr/bin/node')],
  },
  "a user's unit with a clone's Node": {
    says: /^! .*holdfast install-service --user$/,
    applies: [unit('/opt/holdfast/node_modules/node/bin/node', true)],
    not: [unit('/usr/bin/node', true)],
  },
  'a state folder from before 0.3.0': {
    says: /^! \.holdfast has the format/,
    applies: [{ stateVersion: 1 }],
    not: [{ stateVersion: 2 }, {}],
  },
  'a database image of your own': {
    says: /^! database\.image is own:1.*from Holdfast 0\.6\.0/,
    applies: [{ ...BEFORE, file: database({ image: 'own:1' }) }],
    not: [
      BEFORE,
      { file: database({ image: 'own:1' }) },
      { ...BEFORE, isCluster: false, file: database({ image: 'own:1' }) },
    ],
  },
  'recreate as a Deployment': {
    says: /^! .*the Deployment of web becomes a StatefulSet/,
    applies: [{ file: RECREATE, deployments: ['web'] }],
    not: [{ file: RECREATE, deployments: [] }, { deployments: ['web'] }],
  },
  'stale reads': {
    says: /^! .*stale data.*holdfast restart web --context prod$/,
    applies: [{ staleReaders: ['web'] }],
    not: [{ staleReaders: [] }],
  },
  "the sidecar's port": {
    says: /^! the sidecar of web .*23390.*: deny-all$/,
    applies: [{ onOldSidecarPort: ['web'], ownPolicies: ['deny-all'] }],
    not: [{ onOldSidecarPort: ['web'] }, { ownPolicies: ['deny-all'] }],
  },
  "the controller's permissions": {
    says: /^! the controller may not patch EndpointSlices/,
    applies: [{ deniedToController: ['patch EndpointSlices'] }],
    not: [{ deniedToController: [] }],
  },
  'the rest of the changelog': {
    says: /^! .*read the changelog/,
    applies: [BEFORE, { cli: '0.7.0' }],
    not: [{}, { controller: undefined }, { controller: '0.7.0' }],
  },
};

for (const [name, { says, applies, not }] of Object.entries(STEPS))
  test(`doctor names the step for ${name} only where it applies`, () => {
    const count = (given: Case): number => linesOf(given).filter((line) => says.test(line)).length;
    for (const given of applies) assert.equal(count(given), 1, linesOf(given).join('\n'));
    for (const given of not) assert.equal(count(given), 0, JSON.stringify(given));
  });

test('an installation that is up to date has no upgrade step', () => {
  assert.deepEqual(linesOf({ file: { ...NOTIFY, ...COMMAND, ...RECREATE } }), []);
});
