import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { App } from '@holdfast/spec';
import { parseApp } from '@holdfast/spec/parse';
import type { ObjectObservation } from '../platform/observation.ts';
import { StepRefused, type ResolvedApp } from '../platform/platform.ts';
import { sampleObservation } from '../../test/sample-observations.ts';
import type { ClusterStep, UpkeepStep } from '../platform/step.ts';
import { conditionsOf } from './conditions.ts';
import { LoadScaling } from './load-scaling.ts';
import { reconcile, type ReconcileInput, type ReconcileResult } from './reconcile.ts';
import type { ReleaseStep } from '../release/state.ts';

const APP = parseApp(
  'name: shop\nservices:\n  web: { image: web:1 }\n  pay: { image: pay:1 }\nroutes: { /: web }\n',
  'holdfast.yaml',
);

test('a denied write for one service blocks no other service, and is reported', async () => {
  const done: string[] = [];
  const denies = (step: ClusterStep): Promise<void> =>
    nameOf(step) === 'shop-web'
      ? Promise.reject(new StepRefused('Cannot apply shop-web: exceeded quota'))
      : Promise.resolve();
  const result = await round(denies, done);
  assert.deepEqual(done, ['shop-pay']);
  const stalled = conditionsOf(result, false).find(({ type }) => type === 'Stalled');
  assert.deepEqual([stalled?.status, stalled?.reason], ['True', 'Denied']);
  assert.match(stalled?.message ?? '', /Cannot apply shop-web: exceeded quota/);
});

test('steps that ran before a reconcile was superseded are still reported', async () => {
  const done: string[] = [];
  const isOvertaken = (step: ClusterStep): Promise<void> =>
    nameOf(step) === 'shop-pay' ? Promise.reject(new Error('somebody else was faster')) : Promise.resolve();
  await assert.rejects(round(isOvertaken, done), /somebody else was faster/);
  assert.deepEqual(done, ['shop-web', 'shop-web']);
});

test('maintenance runs before the phases, and a denied step skips only the rest of its own part', async () => {
  const calls: string[] = [];
  const steps = (['record', 'record', 'volumes'] as const).map((part) => ({ part }));
  const apply = ({ part }: UpkeepStep): Promise<void> => {
    calls.push(part);
    return part === 'record' ? Promise.reject(new StepRefused('exceeded quota')) : Promise.resolve();
  };
  const { denied } = await round(() => Promise.resolve(), calls, {
    upkeep: { steps, apply },
    warn: (text) => calls.push(text),
  });
  assert.deepEqual(calls.slice(0, 4), ['record', 'exceeded quota', 'volumes', 'shop-web']);
  assert.equal(denied, undefined);
});

/** @param done gets the names of the objects that were applied */
function round(
  apply: (step: ClusterStep) => Promise<void>,
  done: string[],
  more: Pick<ReconcileInput<never>, 'upkeep' | 'warn'> = {},
): Promise<ReconcileResult> {
  return reconcile({
    ...more,
    scaling: new LoadScaling(),
    platform: {
      prepare,
      observe: () => Promise.resolve(OBSERVED),
      apply,
      tables: () => ({}),
      history: () => [],
      confirm: () => Promise.resolve(),
    },
    store: {
      load: () => Promise.resolve({ active: APP, scale: {}, restarts: {} }),
      save: () => Promise.resolve(),
    },
    latest: APP,
    mayAct: () => true,
    tell: () => undefined,
    done: (step) => done.push(nameOf(step)),
  });
}

function nameOf(step: ReleaseStep | ClusterStep): string {
  return step.kind === 'apply-object' ? step.name : step.kind;
}

const prepared = new Map<App, ResolvedApp>();
function prepare(app: App): ResolvedApp {
  const known = prepared.get(app) ?? { app, templates: {}, structure: 's' };
  prepared.set(app, known);
  return known;
}

const missing = (part: string, kind: string): ObjectObservation => ({
  kind,
  name: `shop-${part}`,
  phase: 'services',
  part,
  state: 'missing',
});

const OBSERVED = sampleObservation({
  objects: [missing('web', 'Deployment'), missing('web', 'Service'), missing('pay', 'Deployment')],
  rollouts: {},
});
