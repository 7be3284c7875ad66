/**
 * Validates references between services' variables, such as `{ service: login, key: TOKEN_KEY }`. Each must name an
 * existing variable, and they must not form a cycle. Sharing is explicit, because values matched by variable name would
 * be shared by accident. Pure.
 */
import { nearestName } from '@holdfast/base/text';
import { DATABASE_PARTS } from '../database-variables.ts';
import { servicesOf, type AppDraft, type Draft } from './draft.ts';
import { unknownService, type RuleFinding } from './rule-findings.ts';
import type { EnvSource } from '../schema/value-source.ts';

interface Variable {
  readonly service: string;
  readonly name: string;
}

/** Returns the findings about references, in the order of the services. */
export function badReferences(file: AppDraft): RuleFinding[] {
  const variables = servicesOf(file).flatMap(([service, { env }]) =>
    Object.keys(env ?? {}).map((name) => ({ service, name })),
  );
  return variables.flatMap((variable) => checkTarget(file, variable)).concat(cycles(file, variables));
}

/** Returns the variable that `variable` refers to, or undefined if it has its own source. */
function target(file: AppDraft, variable: Variable): Variable | undefined {
  const service = sourceOf(file, variable)?.service;
  const key = sourceOf(file, variable)?.key ?? variable.name;
  return typeof service === 'string' && typeof key === 'string' ? { service, name: key } : undefined;
}

function checkTarget(file: AppDraft, variable: Variable): RuleFinding[] {
  const to = target(file, variable);
  if (to === undefined) return [];
  const services = Object.keys(file.services ?? {});
  if (!services.includes(to.service)) {
    return [unknownService([...pathOf(variable), 'service'], to.service, services)];
  }
  const names = Object.keys(file.services?.[to.service]?.env ?? {});
  return names.includes(to.name) ? [] : [unknownVariable(file, variable, to, names)];
}

function unknownVariable(
  file: AppDraft,
  variable: Variable,
  to: Variable,
  names: readonly string[],
): RuleFinding {
  const hasKey = sourceOf(file, variable)?.key !== undefined;
  const nearest = nearestName(to.name, names);
  const expected = names.length === 0 ? `a variable in env of ${to.service}` : `one of ${names.join(', ')}`;
  const usual = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const hint = DATABASE_PARTS.includes(to.name)
    ? `for Holdfast's own, write { variable: ${to.name} }`
    : usual;
  return {
    path: hasKey ? [...pathOf(variable), 'key'] : [...pathOf(variable), 'service'],
    part: 'value',
    message: `the service ${to.service} has no variable ${JSON.stringify(to.name)} in its env; ${hint}`,
    expected,
    ...(nearest === undefined ? {} : { nearest }),
  };
}

function cycles(file: AppDraft, variables: readonly Variable[]): RuleFinding[] {
  const seen = new Set<string>();
  return variables.flatMap((start) => {
    const walk = walkFrom(file, start, seen);
    const repeated = walk.at(-1);
    if (repeated === undefined) return [];
    const cycle = walk.slice(walk.findIndex((step) => format(step) === format(repeated)));
    const message = `the references form a cycle: ${cycle.map(format).join(' -> ')}`;
    return [
      { path: pathOf(repeated), part: 'value', message, expected: 'a value for one of these variables' },
    ];
  });
}

/**
 * Follows references from `start` until a variable repeats. Returns nothing if the chain ends, or joins one that was
 * already walked.
 */
function walkFrom(file: AppDraft, start: Variable, seen: Set<string>): Variable[] {
  const walk: Variable[] = [];
  const own = new Set<string>();
  for (let step: Variable | undefined = start; step !== undefined; step = target(file, step)) {
    walk.push(step);
    if (own.has(format(step))) return walk;
    if (seen.has(format(step))) return [];
    own.add(format(step));
    seen.add(format(step));
  }
  return [];
}

function sourceOf({ services }: AppDraft, { service, name }: Variable): Draft<EnvSource> | undefined {
  return services?.[service]?.env?.[name];
}

function pathOf(variable: Variable): readonly ['services', string, 'env', string] {
  return ['services', variable.service, 'env', variable.name];
}

function format(variable: Variable): string {
  return `${variable.service}.${variable.name}`;
}
