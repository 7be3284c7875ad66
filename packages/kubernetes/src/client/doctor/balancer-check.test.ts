import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import { balancerFinding } from './balancer-check.ts';

const warns = (router: object): boolean =>
  balancerFinding(appFromData({ name: 'shop', services: { web: { image: 'web' } }, router })) !== undefined;

test('a load balancer that targets pods gets a warning until the routers wait for it', () => {
  const ingress = { host: 'shop.example', annotations: { 'alb.ingress.kubernetes.io/target-type': 'ip' } };
  const service = (type: string): object => ({
    service: 'LoadBalancer',
    annotations: { 'service.beta.kubernetes.io/aws-load-balancer-nlb-target-type': type },
  });
  assert.deepEqual([{ ingress }, service('ip')].map(warns), [true, true]);
  assert.deepEqual([{ ingress, grace: '45s' }, service('instance'), {}].map(warns), [false, false, false]);
});
