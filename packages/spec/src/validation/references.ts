/**
 * Validates references between services' variables, such as `{ service: login, key: TOKEN_KEY }`. Each must name an
 * existing variable, and they must not form a cycle. Sharing is explicit, because values matched by variable name would
 * be shared by accident. Pure.
 */
import { entriesOf, keysOf, valueAt } from '@holdfast/base';
import { nearestName } from '@holdfast/base/text';
import { DATABASE_PARTS } from '../database-variables.ts';
import { unknownService } from './cross-field.ts';
import type { ValidationFinding } from './finding.ts';

interface Variable {
  readonly service: string;
  readonly name: string;
}

/** Returns the findings about references in a file's raw data, in the order of its services. */
export function badReferences(data: unknown): ValidationFinding[] {
  const variables = entriesOf(valueAt(data, 'services')).flatMap(([service, content]) =>
    keysOf(valueAt(content, 'env')).map((name) => ({ service, name })),
  );
  return variables.flatMap((variable) => deadEnd(data, variable)).concat(cycles(data, variables));
}

/** Returns the variable that `variable` refers to, or undefined if it has its own source. */
function target(data: unknown, variable: Variable): Variable | undefined {
  const service = valueAt(data, ...pathOf(variable), 'service');
  const key = valueAt(data, ...pathOf(variable), 'key') ?? variable.name;
  return typeof service === 'string' && typeof key === 'string' ? { service, name: key } : undefined;
}

function deadEnd(data: unknown, variable: Variable): ValidationFinding[] {
  const to = target(data, variable);
  if (to === undefined) return [];
  const services = keysOf(valueAt(data, 'services'));
  if (!services.includes(to.service)) {
    return [unknownService([...pathOf(variable), 'service'], to.service, services)];
  }
  const names = keysOf(valueAt(data, 'services', to.service, 'env'));
  return names.includes(to.name) ? [] : [unknownVariable(data, variable, to, names)];
}

function unknownVariable(
  data: unknown,
  variable: Variable,
  to: Variable,
  names: readonly string[],
): ValidationFinding {
  const hasKey = valueAt(data, ...pathOf(variable), 'key') !== undefined;
  const nearest = nearestName(to.name, names);
  const expected = names.length === 0 ? `a variable in env of ${to.service}` : `one of ${names.join(', ')}`;
  const usual = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const hint = DATABASE_PARTS.includes(to.name)
    ? `for Holdfast's own, write { variable: ${to.name} }`
    : usual;
  return {
    path: [...pathOf(variable), hasKey ? 'key' : 'service'],
    part: 'value',
    message: `the service ${to.service} has no variable ${JSON.stringify(to.name)} in its env; ${hint}`,
    expected,
    ...(nearest === undefined ? {} : { nearest }),
  };
}

function cycles(data: unknown, variables: readonly Variable[]): ValidationFinding[] {
  const seen = new Set<string>();
  return variables.flatMap((start) => {
    const walk = walkFrom(data, start, seen);
    const repeated = walk.at(-1);
    if (repeated === undefined) return [];
    const round = walk.slice(walk.findIndex((step) => format(step) === format(repeated)));
    const message = `the references form a cycle: ${round.map(format).join(' -> ')}`;
    return [
      { path: pathOf(repeated), part: 'value', message, expected: 'a value for one of these variables' },
    ];
  });
}

/**
 * Follows references from `start` until a variable repeats. Returns nothing if the chain ends, or joins one that was
 * already walked.
 */
function walkFrom(data: unknown, start: Variable, seen: Set<string>): Variable[] {
  const walk: Variable[] = [];
  const own = new Set<string>();
  for (let step: Variable | undefined = start; step !== undefined; step = target(data, step)) {
    walk.push(step);
    if (own.has(format(step))) return walk;
    if (seen.has(format(step))) return [];
    own.add(format(step));
    seen.add(format(step));
  }
  return [];
}

function pathOf(variable: Variable): string[] {
  return ['services', variable.service, 'env', variable.name];
}

function format(variable: Variable): string {
  return `${variable.service}.${variable.name}`;
}
