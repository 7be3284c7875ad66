/** Runs the shipped health check in GopherLua, which Argo CD embeds, on statuses that the controller's code writes. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { valueAt } from '@holdfast/base';
import { conditionsOf, type ReconcileResult } from '@holdfast/engine';
import type { Status } from '@holdfast/engine/status';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { AppObject } from '../../src/platform/observe/kinds.ts';
import { reportStatus } from '../../src/platform/status/report-status.ts';
import { cachedProgram } from '../../../../test/cluster/programs.ts';

const { apiVersion, kind } = RESOURCE_TYPES.App;
const patch: unknown = parse(
  readFileSync(new URL('../../../../charts/holdfast/argocd-health.yaml', import.meta.url), 'utf8'),
);
const SCRIPT = String(
  valueAt(patch, 'data', `resource.customizations.health.${apiVersion.split('/')[0]}_${kind}`),
);
const glua = await cachedProgram('glua');

const NEW: AppObject = {
  apiVersion,
  kind,
  metadata: { name: 'shop', generation: 1 },
  spec: { name: 'shop', services: {} },
};
const READY: Status = {
  name: 'shop',
  url: null,
  state: 'ready',
  services: [],
  database: { topology: 'single', state: 'ready' },
  migrations: { state: 'applied', applied: 1, pending: 0 },
  router: { state: 'ready' },
  waiting: [],
};
const WAITING: Status = { ...READY, state: 'changing', waiting: [{ part: 'web', reason: '1 of 2 ready' }] };
const HELD: Status = {
  ...WAITING,
  migrations: { state: 'held', applied: 0, pending: 1, problem: 'V2 failed' },
};

async function reported(result: Partial<ReconcileResult>, paused = false): Promise<AppObject> {
  let app = NEW;
  const client = { replaceStatus: (next: AppObject) => Promise.resolve((app = next)) };
  const conditions = conditionsOf({ leaving: false, awaitsRouters: false, ...result }, paused);
  await reportStatus(client as unknown as KubeClient, NEW, { conditions, detail: { ...result.status } }, 0);
  return app;
}

function luaValue(value: unknown): string {
  if (value === undefined || value === null) return 'nil';
  if (typeof value !== 'object') return JSON.stringify(value);
  const fields = Array.isArray(value)
    ? value.map(luaValue)
    : Object.entries(value).map(([key, field]) => `[${luaValue(key)}] = ${luaValue(field)}`);
  return `{ ${fields.join(', ')} }`;
}

/** The script gets only `obj` and `ipairs`, because Argo CD withholds most of the standard library. */
function health(app: AppObject, script = SCRIPT): string {
  const source = `local check = assert(loadstring(${luaValue(script)}))
    local health = setfenv(check, { obj = ${luaValue(app)}, ipairs = ipairs })()
    print(health.status .. ": " .. health.message)`;
  return execFileSync(glua, ['-e', source], { encoding: 'utf8', timeout: 60_000 });
}

const ready = await reported({ status: READY });
const CASES: readonly (readonly [string, AppObject, RegExp])[] = [
  ['has no status', NEW, /^Progressing: waiting for the controller/],
  ["has the CRD's default status", { ...NEW, status: { observedGeneration: 0 } }, /^Progressing: waiting/],
  ['is ready', ready, /^Healthy: everything is in the desired state/],
  [
    'was ready before its spec changed',
    { ...ready, metadata: { name: 'shop', generation: 2 } },
    /^Progressing/,
  ],
  ['is rolling out', await reported({ status: WAITING }), /^Progressing: web: 1 of 2 ready/],
  ['is paused during a rollout', await reported({ status: WAITING }, true), /^Suspended: paused/],
  ['is paused and ready', await reported({ status: READY }, true), /^Healthy/],
  ['has a failed migration', await reported({ status: HELD }), /^Degraded: V2 failed/],
  ['has an invalid spec', await reported({ problem: 'services: missing' }), /^Degraded: services: missing/],
  ['was rolled back', await reported({ status: READY, refused: 'web: 0 ready' }), /^Degraded: web: 0 ready/],
  ['has an unready instance', await reported({ status: WAITING, unready: 'web-1: 503' }), /^Degraded: web-1/],
];

for (const [what, app, expected] of CASES)
  test(`the health of an App that ${what}`, () => assert.match(health(app), expected));

test('these cases catch a check that ignores the generation, or a stall', () => {
  for (const broken of [
    SCRIPT.replace(/if status\.observedGeneration.*/, ''),
    SCRIPT.replace('"Stalled"', '"Failed"'),
  ])
    assert.ok(CASES.some(([, app, expected]) => !expected.test(health(app, broken))));
});
