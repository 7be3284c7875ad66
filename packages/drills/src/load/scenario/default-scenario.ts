/** Guesses a scenario from the routes and smoke tests in `holdfast.yaml`, for applications that have none. Pure. */
import type { Route } from '@holdfast/router/options';
import type { UserKey } from '@holdfast/sessions/protocol';
import type { App, Service } from '@holdfast/spec';
import { requestName } from './request-name.ts';
import type { Headers, Scenario, Step, Users } from './scenario.ts';
import { parseTemplate, type Template } from './template.ts';

const TARGET = { within: 200, share: 99, errors: 1 };
const USERS: Users = { count: 100_000, think: 5_000, data: {}, choices: {}, add: [], remove: [] };
/** The routing key of a virtual user. */
const NAME = 'capacity-${user}';

/** Returns a GET of each route and of each smoke test. Each user sends the key that the router identifies users by. */
export function defaultScenario(app: App): Scenario {
  const pages = app.smoke.filter(({ method, status }) => method === 'GET' && status < 400);
  const byPath = [
    ...app.routes.map((route) => [`${route.host ?? ''}${route.path}`, routeStep(route, app)] as const),
    ...pages.map(
      ({ path, headers, status }) =>
        [
          path,
          {
            ...step(path, undefined),
            headers: Object.entries(headers).map(([name, value]) => [name.toLowerCase(), [value]] as const),
            status,
          },
        ] as const,
    ),
  ];
  return chosen([...new Map<string, Step>(byPath).values()]);
}

/** Returns a scenario with only these steps. */
export function chosen(steps: readonly Step[]): Scenario {
  const source = [...new Set(steps.map(({ name }) => name))].join(', ');
  return { source, target: TARGET, users: USERS, headers: [], start: [], steps, end: [] };
}

function step(path: string, key: UserKey | undefined): Step {
  const name = requestName({ method: 'GET', path: [path] });
  return { name, weight: 1, method: 'GET', path: pathWith(path, key), headers: headersWith(key), keep: {} };
}

/** Virtual users connect to the router itself, so they name a route's host in X-Forwarded-Host. */
function routeStep({ host, path, service }: Route, { services }: App): Step {
  const plain = step(path, services.find(({ name }: Service) => name === service)?.stateful?.key);
  if (host === undefined) return plain;
  const headers: Headers = [...plain.headers, ['x-forwarded-host', [host.replace('*', 'capacity')]]];
  return { ...plain, name: requestName({ method: 'GET', path: [`${host}${path}`] }), headers };
}

function headersWith(key: UserKey | undefined): Headers {
  if (key?.kind === 'header') return [[key.name.toLowerCase(), parseTemplate(NAME)]];
  const isCookie = key?.kind === 'cookie' && !key.assign;
  return isCookie ? [['cookie', parseTemplate(`${key.name}=${NAME}`)]] : [];
}

function pathWith(path: string, key: UserKey | undefined): Template {
  if (key?.kind === 'query') return parseTemplate(`${path}?${key.name}=${NAME}`);
  if (key?.kind !== 'path') return [path];
  const segments = path.split('/').filter((segment) => segment !== '');
  while (segments.length < key.segment) segments.push(NAME);
  return parseTemplate(`/${segments.join('/')}`);
}
