/** `main.ts NET FOLDER`: what a cloud provider runs beside Kubernetes. NET is the nodes' network, and FOLDER holds the volumes. */
import { createServer, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { reconcileBalancers } from './load-balancers.ts';
import { runSystemNode, scaleUp } from './nodes.ts';
import { all, create, once } from './objects.ts';
import { reconcileVolumes } from './volumes.ts';

const [net = '', folder = ''] = process.argv.slice(2);
/** The delay of each of a pull's requests, in ms. */
const PULL_DELAY = 2_000;
/** GKE Autopilot's default is 1Gi. The tests' databases are small, so less shows what would grow with them. */
const EPHEMERAL_STORAGE = { 'ephemeral-storage': '100Mi' };

const limited = new Set<string | undefined>();

function limitNamespaces(): void {
  const spec = { limits: [{ type: 'Container', default: EPHEMERAL_STORAGE }] };
  for (const { metadata } of all('Namespace'))
    if (!limited.has(metadata.uid))
      once(`limit ${metadata.name}`, async () => {
        await create('LimitRange', { namespace: metadata.name, name: 'cloud' }, { spec });
        limited.add(metadata.uid);
      });
}

// The nodes pull through this port from a test's registry.
createServer(({ method, url: path, headers }, response) =>
  setTimeout(() => {
    request({ host: `${net}.1`, port: 5000, method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    )
      .on('error', () => response.destroy())
      .end();
  }, PULL_DELAY),
).listen(5001, `${net}.1`);

void runSystemNode();
for (;;) {
  limitNamespaces();
  reconcileVolumes(folder);
  reconcileBalancers([`${net}.201`, `${net}.202`]);
  scaleUp();
  await sleep(250);
}
