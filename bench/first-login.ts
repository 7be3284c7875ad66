/** Measures from `helm install` of the example to its first login, with the images already on the nodes. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { repository } from '../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';
import { APP_CHART_IMAGE, type Holdfast } from '../e2e/kubernetes/support/holdfast.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { throwawayNamespace } from './throwaway-namespace.ts';
import { startTimeline } from './timeline.ts';

const INSTALLATIONS = 3;
const LOG_IN = {
  method: 'POST',
  headers: { 'content-type': 'application/json', 'x-user': 'alice@example.org' },
  body: JSON.stringify({ email: 'alice@example.org', password: 'holdfast' }),
};
const WAIT_MS = 180_000;

/** Reports the timeline of the last installation through `progress`. */
export async function timeToFirstLogin(
  holdfast: Holdfast,
  progress: (text: string) => void,
): Promise<Omit<Measurement, 'name'>> {
  const file = parse(await readFile(join(repository, 'examples/community/holdfast.yaml'), 'utf8')) as object;
  const values = { ...file, global: { holdfast: { image: APP_CHART_IMAGE, waitSeconds: 0 } } };
  const times: number[] = [];
  while (times.length < INSTALLATIONS) {
    await using space = await throwawayNamespace(holdfast, 'install');
    using timeline = await startTimeline(holdfast.client, space.name);
    const args = ['install', 'community', 'charts/app', `--namespace=${space.name}`];
    const { code, output } = await holdfast.helm('helm4', args, values);
    if (code !== 0) throw new Error(output);
    timeline.note('helm has exited');
    await until('somebody is logged in', WAIT_MS, () => canLogIn(holdfast, space.name));
    times.push(timeline.note('logged in'));
    progress(`installed and logged in after ${times.at(-1)?.toFixed(1)} s`);
    if (times.length === INSTALLATIONS) for (const line of timeline.lines()) progress(line);
  }
  return {
    value: median(times),
    unit: 's',
    about: `helm install to the first routed login, median, ${spread(times)}`,
  };
}

async function canLogIn({ client }: Holdfast, namespace: string): Promise<boolean> {
  const service = await client.get(RESOURCE_TYPES.Service, { namespace, name: 'community-router' });
  if (service === undefined) return false;
  const { clusterIP } = (service as unknown as { readonly spec: { readonly clusterIP: string } }).spec;
  const answer = await fetch(`http://${clusterIP}/login/session`, LOG_IN).catch(() => undefined);
  return answer?.status === 201;
}
