import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Container, PodSpec } from 'kubernetes-types/core/v1.js';
import { parseAllDocuments } from 'yaml';
import type { ProcessOn } from '@holdfast/engine/status';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, IMAGES, podTemplates, rendered, surroundings } from '../../../test/simulation/rendered.ts';
import { agentJob } from '../volumes/agent-job.ts';
import type { Manifest } from './manifest.ts';
import { commandSidecar } from './sidecar.ts';

/** The command of the container in which each process runs. An agent or a router watches its children itself. */
const COMMANDS: Readonly<Record<ProcessOn<'kubernetes'>, string>> = {
  controller: 'controller --cluster',
  database: 'agent',
  'database-agent': 'agent',
  'database-proxy': 'agent',
  'sql-proxy': 'sidecar',
  ledger: 'ledger serve',
  backup: 'backup serve',
  'volume-agent': 'backup agent',
  router: 'router',
  'router-daemon': 'router',
  drain: 'drain',
};

function allContainers(): Container[] {
  const spec = {
    ...FULL,
    services: {
      login: { ...FULL.services.login, databaseProxy: false },
      pages: { ...FULL.services.pages, volumes: { files: { path: '/files' } } },
    },
    database: { topology: 'replication' },
    backup: { to: './backups' },
  };
  const app = appFromData(spec);
  const agent = agentJob({
    ...surroundings(),
    app,
    volume: app.volumes?.[0] ?? assert.fail(),
    request: { expires: 0, purpose: 'snapshot', volume: 'files' },
    name: 'agent',
    ordinal: undefined,
    node: undefined,
  });
  const chart = readFileSync(new URL('../../../../../charts/controller.yaml', import.meta.url), 'utf8');
  const ofChart = parseAllDocuments(chart).map((document) => document.toJS() as Manifest);
  const templates = podTemplates([...rendered(spec), ...rendered(FULL), agent, ...ofChart].map(withOwnName));
  return [
    ...[...templates.values()].flatMap(({ spec: pod }) => {
      const { containers, initContainers = [] } = pod as unknown as PodSpec;
      return [...containers, ...initContainers.filter(({ restartPolicy }) => restartPolicy === 'Always')];
    }),
    ...commandSidecar(app, app.services[1] ?? assert.fail(), IMAGES).initContainers,
  ];
}

function withOwnName(object: Manifest, index: number): Manifest {
  return { ...object, metadata: { ...object.metadata, name: String(index) } };
}

const commandOf = ({ args = [] }: Container): string => args.join(' ');

/** A migration is a command that ends, and may take any time. */
const OWN = allContainers().filter(
  (one) => one.image?.includes('holdfast') === true && one.args?.[0] !== 'migrate',
);

/** Returns what is wrong with a container's liveness probe. */
function faultOf({ livenessProbe = {} }: Container): string | undefined {
  const {
    httpGet,
    timeoutSeconds = 1,
    failureThreshold = 3,
    terminationGracePeriodSeconds = Infinity,
  } = livenessProbe;
  if (httpGet === undefined) return 'the kernel accepts a connection for a process that hangs';
  if (!['/live', '/metrics'].includes(String(httpGet.path))) return 'the path may depend on another process';
  if (timeoutSeconds < 15 || timeoutSeconds * failureThreshold < 60) return 'it kills a process that is slow';
  return terminationGracePeriodSeconds > 10 ? 'it waits for a process that ignores SIGTERM' : undefined;
}

test("the list of processes has every container of Holdfast's own, and no other", () => {
  assert.deepEqual(new Set(OWN.map(commandOf)), new Set(Object.values(COMMANDS)));
});

test('each of them is restarted when it hangs, but not when it is slow', () => {
  for (const container of OWN) assert.equal(faultOf(container), undefined, commandOf(container));
});

test('a probe that is missing, hasty or about readiness is caught', () => {
  const { livenessProbe: probe = {} } = OWN[0] ?? assert.fail();
  const broken = [
    {},
    { ...probe, timeoutSeconds: 1 },
    { ...probe, httpGet: { path: '/ready', port: 1 } },
    { ...probe, terminationGracePeriodSeconds: 3_600 },
  ];
  for (const livenessProbe of broken) assert.notEqual(faultOf({ name: '', livenessProbe }), undefined);
});
