/**
 * Cross-field validation of `holdfast.yaml`: routes name existing services, `min` does not exceed `max`, and a database
 * has only the keys of its topology. The rules read a draft, so that their findings are reported together with the
 * schema's. Pure.
 */
import { MAX_COMBINED_NAME_LENGTH } from '../names.ts';
import { databaseFindings } from './database-rules.ts';
import { servicesOf, type AppDraft, type ServiceDraft } from './draft.ts';
import { badReferences } from './references.ts';
import { routingFindings } from './routing-rules.ts';
import { refused, unknownService, type RuleFinding } from './rule-findings.ts';

/** Of several findings at one position the user sees the last, so the order of the rules matters. */
export function crossFieldFindings(file: AppDraft): RuleFinding[] {
  const serviceRules = [checkWorker, checkInstances, checkAutoscaling, checkHandoff, checkWarmUp];
  return [
    ...checkNames(file),
    ...checkRoutes(file),
    ...serviceRules.flatMap((rule) => servicesOf(file).flatMap(([name, service]) => rule(name, service))),
    ...checkRouter(file),
    ...databaseFindings(file),
    ...badReferences(file),
    ...routingFindings(file),
  ];
}

function checkNames({ name: app, services }: AppDraft): RuleFinding[] {
  if (typeof app !== 'string') return [];
  return Object.keys(services ?? {})
    .filter((service) => app.length + service.length > MAX_COMBINED_NAME_LENGTH)
    .map((service) => {
      const expected = `at most ${MAX_COMBINED_NAME_LENGTH} characters`;
      const message =
        `this name and the application's name have ${app.length + service.length} characters together; ` +
        `expected ${expected}, because Kubernetes object names contain both`;
      return { path: ['services', service], part: 'key', message, expected };
    });
}

function checkRoutes({ services, routes }: AppDraft): RuleFinding[] {
  const names = Object.keys(services ?? {});
  const routable = names.filter((name) => whyNotRouted(services?.[name]) === undefined);
  if (routes === undefined && routable.length > 1) return [missingRoutes(routable)];
  return Object.entries(routes ?? {}).flatMap(([route, service]): RuleFinding[] => {
    if (typeof service !== 'string' || routable.includes(service)) return [];
    if (!names.includes(service)) return [unknownService(['routes', route], service, names)];
    const message = `${service} has ${whyNotRouted(services?.[service])}, so it cannot receive requests`;
    return [{ path: ['routes', route], part: 'value', message, expected: 'a service that listens' }];
  });
}

function whyNotRouted(service: ServiceDraft | null | undefined): string | undefined {
  if (service?.port === 'none') return 'port: none';
  return service?.protocol === 'tcp' ? 'protocol: tcp' : undefined;
}

function missingRoutes(services: readonly string[]): RuleFinding {
  const [first = '', ...others] = services;
  const example = [...others.map((name) => `/${name}: ${name}`), `/: ${first}`].join(', ');
  const expected = 'a map from a path to the name of a service';
  const message = `missing; with several services say which gets which path, for example routes: { ${example} }`;
  return { path: ['routes'], part: 'value', message, expected };
}

function checkWorker(name: string, service: ServiceDraft): RuleFinding[] {
  if (service.port !== 'none') return [];
  const why = 'a service with port: none receives no requests';
  const hasCommand = service.health?.command !== undefined;
  return refused(service, ['services', name], hasCommand ? ['stateful'] : ['health', 'stateful'], why);
}

function checkInstances(name: string, { instances }: ServiceDraft): RuleFinding[] {
  const min = instances?.min ?? 2;
  const max = instances?.max;
  if (typeof min !== 'number' || typeof max !== 'number' || max < 1 || min <= max) return [];
  const least = instances?.min === undefined ? `${min}, the default of min` : `min, ${min}`;
  const message = `${max} is less than ${least}`;
  return [
    { path: ['services', name, 'instances', 'max'], part: 'value', message, expected: `at least ${min}` },
  ];
}

function checkAutoscaling(
  name: string,
  { instances, stateful, port, protocol }: ServiceDraft,
): RuleFinding[] {
  const path = ['services', name, 'instances'] as const;
  const ofStateful =
    'users stick to the instances of a stateful service, so scale it by sessions or requests';
  const scalesByResources = instances?.cpu !== undefined || instances?.memory !== undefined;
  return [
    ...(stateful === undefined
      ? refused(instances, path, ['sessions'], 'only a stateful service has sessions')
      : refused(instances, path, ['cpu', 'memory'], ofStateful)),
    ...(scalesByResources
      ? refused(instances, path, ['requests'], 'autoscaling uses either cpu and memory, or requests')
      : []),
    ...(port === 'none' ? refused(instances, path, ['requests'], 'a worker receives no requests') : []),
    ...(protocol === 'tcp' ? refused(instances, path, ['requests'], 'only HTTP requests are counted') : []),
  ];
}

/** Handoff derives each table from the previous one, which only `steady` can do. */
function checkHandoff(name: string, { stateful }: ServiceDraft): RuleFinding[] {
  if (stateful?.handoff !== true || (stateful.table ?? 'steady') === 'steady') return [];
  const message = 'expected steady: handoff moves a few slots at a time, which no other table allows';
  const path = ['services', name, 'stateful', 'table'] as const;
  return [{ path, part: 'value', message, expected: 'steady', nearest: 'steady' }];
}

/**
 * Warm-up changes weights in steps. Handoff already moves slots gradually, and the other tables would move too many.
 */
function checkWarmUp(name: string, { stateful }: ServiceDraft): RuleFinding[] {
  const usesHandoff = stateful?.handoff === true;
  if (!usesHandoff && (stateful?.table ?? 'steady') === 'steady') return [];
  const why = usesHandoff
    ? 'with handoff, sessions already arrive gradually'
    : 'warmup needs the steady table';
  return refused(stateful, ['services', name, 'stateful'], ['warmup'], why);
}

function checkRouter({ router }: AppDraft): RuleFinding[] {
  if ((router?.service ?? 'ClusterIP') !== 'ClusterIP') return [];
  const why = 'a ClusterIP has no port on the nodes';
  return [
    ...refused(router, ['router'], ['nodePort', 'externalTrafficPolicy'], why),
    ...refused(router?.tls, ['router', 'tls'], ['nodePort'], why),
  ];
}
