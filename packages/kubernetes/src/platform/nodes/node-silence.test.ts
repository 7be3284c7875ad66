import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { PORTS, SERVICE_LABEL } from '../objects/names.ts';
import { renderedObjects } from '../objects/rendered-objects.ts';
import type { Pod } from '../observe/kinds.ts';
import { NodeSilence, probeTargets, ROUND_MS, SILENT_ROUNDS, type ProbeTarget } from './node-silence.ts';

const pod = (host: string, more = {}): ProbeTarget => ({
  node: host.charAt(0),
  host,
  port: 1,
  isOwn: false,
  isTerminating: false,
  ...more,
});
const PODS = ['a1', 'b1', 'b2', 'c1'].map((host) => pod(host));

/** Runs rounds in which the pods whose names begin with one of `mute` do not answer. */
function after(silence: NodeSilence, rounds: number, mute: string[] = [], pods = PODS): string[] {
  for (let round = 0; round < rounds; round += 1)
    for (const target of silence.nextRound(pods))
      if (!mute.some((name) => target.host.startsWith(name))) silence.answered(target);
  return [...silence.silent().keys()];
}

function onNodeA(pods = PODS): NodeSilence {
  const silence = new NodeSilence('a');
  after(silence, 4, [], pods);
  return silence;
}

test('a node is silent after five missed rounds, and no longer with its first answer', () => {
  const silence = onNodeA();
  assert.deepEqual(after(silence, SILENT_ROUNDS, ['b']), []);
  assert.deepEqual(after(silence, 1, ['b']), ['b']);
  assert.equal(silence.silent().get('b'), SILENT_ROUNDS * ROUND_MS);
  assert.deepEqual(after(silence, 1), []);
});

test('one pod that answers is enough for its node', () => {
  assert.deepEqual(after(onNodeA(), 20, ['b1']), []);
});

test('an isolated observer concludes nothing, also while its connections return one by one', () => {
  const silence = onNodeA();
  for (let round = 0; round < 40; round += 1) assert.deepEqual(after(silence, 1, ['b', 'c']), []);
  assert.deepEqual(after(silence, SILENT_ROUNDS, ['b']), []);
});

test('of two nodes, neither is found silent', () => {
  const two = PODS.filter(({ node }) => node !== 'c');
  assert.deepEqual(after(onNodeA(two), 20, ['b'], two), []);
});

test('a pod that never answered, or that terminates, makes no node silent', () => {
  assert.deepEqual(after(new NodeSilence('a'), 20, ['b']), []);
  const others = PODS.filter(({ node }) => node !== 'b');
  assert.deepEqual(after(onNodeA(), 20, ['b'], [...others, pod('b3')]), []);
  assert.deepEqual(after(onNodeA(), 20, ['b'], [...others, pod('b1', { isTerminating: true })]), []);
});

test('a silent node stays so when its pods are deleted', () => {
  const silence = onNodeA();
  after(silence, SILENT_ROUNDS + 1, ['b']);
  const deleted = PODS.map((one) => ({ ...one, isTerminating: one.node === 'b' }));
  assert.deepEqual(after(silence, 20, ['b'], deleted), ['b']);
});

test("at rest each other node gets one probe, which spares the user's processes if it can", () => {
  const pods = [
    ...PODS,
    pod('b3', { port: PORTS.state, isOwn: true }),
    pod('c2', { port: PORTS.proxyMetrics, isOwn: true }),
  ];
  const probed = onNodeA(pods)
    .nextRound(pods)
    .map(({ host }) => host);
  assert.deepEqual(probed, ['b3', 'c2']);
});

test('a node whose processes are frozen is silent, but not one with a single process that hangs', () => {
  const frozen = (pods: ProbeTarget[]): string[] => {
    const silence = onNodeA(pods);
    for (let round = 0; round < 20; round += 1)
      for (const target of silence.nextRound(pods))
        if (target.node !== 'b' || !target.isOwn) silence.answered(target);
    return [...silence.silent().keys()];
  };
  const pods = [pod('c1'), pod('b1', { isOwn: true }), pod('b2')];
  assert.deepEqual(frozen(pods), []);
  assert.deepEqual(frozen([...pods, pod('b3', { isOwn: true })]), ['b']);
});

test("no probe waits for a service's own response", () => {
  const targetOf = (web: object): unknown => {
    const services = { web: { image: 'web:1', health: { ready: '/ready' }, ...web } };
    const app = appFromData({ name: 'shop', services, database: { topology: 'single' } });
    const images = { holdfast: 'holdfast', database: 'database', pullPolicy: 'Never' } as const;
    const deployment = renderedObjects(app, { namespace: 'team', images }).find(
      ({ kind, metadata }) => kind === 'Deployment' && metadata.labels?.[SERVICE_LABEL] === 'web',
    );
    const { metadata, spec } = valueAt(deployment, 'spec', 'template') as Pod;
    const running = {
      metadata,
      spec: { ...spec, nodeName: 'b' },
      status: { phase: 'Running', podIP: 'b1' },
    } as Pod;
    return probeTargets([running]).map(({ port, isOwn }) => [port, isOwn]);
  };
  assert.deepEqual(targetOf({}), [[PORTS.proxyMetrics, true]]);
  assert.deepEqual(targetOf({ databaseProxy: false }), [[PORTS.service, false]]);
});

test('a silent node stays so when its pods are replaced by others that do not answer', () => {
  const silence = onNodeA();
  after(silence, SILENT_ROUNDS + 1, ['b']);
  assert.deepEqual(after(silence, 20, ['b'], [pod('c1'), pod('b3')]), ['b']);
});

test('a verdict does not change while the observer hears no majority', () => {
  const silence = onNodeA();
  after(silence, 10, ['b']);
  after(silence, 10, ['b', 'c']);
  const before = silence.silent();
  assert.deepEqual(after(silence, 10, ['b', 'c']), ['b']);
  assert.deepEqual(silence.silent(), before);
});
