/** What a controller can ask of a pod over the network, answered as a healthy pod of the example would. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { PORTS, SERVICE_LABEL, type Pod } from '@holdfast/kubernetes/drills';
import {
  decodeStructure,
  STRUCTURE_KEY,
  type ConfigMap,
  type RouterState,
} from '@holdfast/kubernetes/testing';

/** Returns the objects in the pod's namespace. */
export type Neighbors = () => { readonly pods: readonly Pod[]; readonly maps: readonly ConfigMap[] };

type Answer = (route: string, body: { readonly epoch?: number; readonly slots?: unknown }) => object;

/** Returns undefined for a pod that the controller never connects to. */
export async function serveAs(pod: Pod, host: string, neighbors: Neighbors): Promise<Server | undefined> {
  const component = pod.metadata.labels?.['app.kubernetes.io/name'];
  if (component === 'router') return serve(host, PORTS.state, () => routerState(neighbors));
  if (component === 'database') return serve(host, PORTS.state, () => ({ state: 'ready', starts: 1 }));
  const ports = pod.spec.containers?.flatMap((container) => container.ports ?? []) ?? [];
  const hasHandoff = ports.some(({ containerPort }) => containerPort === PORTS.sessions);
  return hasHandoff ? serve(host, PORTS.sessions, instance(pod)) : undefined;
}

/** An instance without sessions, which accepts every table and every handoff. */
function instance({ metadata: { name, uid } }: Pod): Answer {
  let epoch = 0;
  const counts = { frozenFor: 0, lacking: [], incomplete: 0, alone: 0, sessions: 0, pending: 0 };
  return (route, body) => {
    if (route === 'POST /hand-over') return { slots: body.slots };
    if (route === 'PUT /table') epoch = Math.max(epoch, body.epoch ?? 0);
    return { instance: name, incarnation: uid, epoch, idle: true, ...counts };
  };
}

/** A router that already has the published routes, every instance and any table. */
function routerState(neighbors: Neighbors): RouterState {
  const { pods, maps } = neighbors();
  const [{ generation, backends } = { generation: '', backends: [] }] = maps.flatMap(({ data }) =>
    data?.[STRUCTURE_KEY] === undefined ? [] : [decodeStructure(data[STRUCTURE_KEY])],
  );
  const services = backends.map(({ service }) => {
    const servers = pods
      .filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] === service)
      .map(({ metadata: { name } }) => ({ name, up: true, draining: false, requests: 0 }));
    return [service, { epoch: Number.MAX_SAFE_INTEGER, servers }] as const;
  });
  return { ready: true, generation, peers: [], pins: 0, services: Object.fromEntries(services) };
}

async function serve(host: string, port: number, answer: Answer): Promise<Server> {
  // The controller keeps an idle connection to each instance, which a timeout would close.
  const server = createServer(
    { keepAliveTimeout: 120_000, requestTimeout: 0, headersTimeout: 0 },
    (request, response) => {
      let text = '';
      request.on('data', (piece: Buffer) => (text += piece.toString()));
      request.once('end', () => {
        const body = JSON.parse(text || '{}') as Parameters<Answer>[1];
        response.writeHead(200).end(JSON.stringify(answer(`${request.method} ${request.url}`, body)));
      });
    },
  );
  await once(server.listen(port, host), 'listening');
  return server;
}
