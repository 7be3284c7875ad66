/** Checks that every `${name}` placeholder in a scenario file is defined. Pure. */
import type { ValidationFinding } from '../../app/validation/finding.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { entriesOf, keysOf, valueAt } from '../../base/raw-value.ts';
import { GIVEN_NAMES, parseTemplate, placeholdersIn } from './template.ts';

/** Matches a `${` that does not begin a valid placeholder. */
const BAD_PLACEHOLDER = /\$\{(?!(other\.)?[A-Za-z_][A-Za-z0-9_]*\})/;

interface Names {
  readonly own: readonly string[];
  /** The names available after `other.`, which exclude values kept from responses. */
  readonly ofOthers: readonly string[];
}

/** Returns the findings for unvalidated data. */
export function unknownPlaceholders(data: unknown): ValidationFinding[] {
  const about = keysOf(valueAt(data, 'users', 'data'));
  const choices = keysOf(valueAt(data, 'users', 'choices'));
  const ofOthers = ['user', ...about];
  const own = [...GIVEN_NAMES, ...about, ...choices, ...kept(data, 'start'), ...kept(data, 'steps')];
  return [
    ...check(valueAt(data, 'users', 'data'), ['users', 'data'], { own: ['user'], ofOthers: [] }),
    ...['headers', 'start', 'steps', 'end'].flatMap((key) =>
      check(valueAt(data, key), [key], { own, ofOthers }),
    ),
  ];
}

function kept(data: unknown, list: string): string[] {
  const requests = valueAt(data, list);
  return Array.isArray(requests) ? requests.flatMap((request) => keysOf(valueAt(request, 'keep'))) : [];
}

function check(value: unknown, path: readonly string[], names: Names): ValidationFinding[] {
  if (typeof value === 'string') return checkText(value, path, names);
  const children = Array.isArray(value)
    ? value.map((child: unknown, at) => [String(at), child] as const)
    : entriesOf(value);
  return children.flatMap(([key, child]) => check(child, [...path, key], names));
}

function checkText(text: string, path: readonly string[], { own, ofOthers }: Names): ValidationFinding[] {
  const expected = `\${NAME} with one of ${own.join(', ')}`;
  const finding = (message: string): ValidationFinding => ({ path, part: 'value', message, expected });
  const wrong = placeholdersIn(parseTemplate(text)).flatMap(({ name, ofOther }) => {
    const known = ofOther ? ofOthers : own;
    if (known.includes(name)) return [];
    const nearest = nearestName(name, known);
    const prefix = ofOther ? 'other.' : '';
    const hint =
      nearest === undefined ? `there is ${known.join(', ')}` : `did you mean "${prefix}${nearest}"?`;
    return [finding(`nothing is called "${prefix}${name}" here; ${hint}`)];
  });
  return BAD_PLACEHOLDER.test(text)
    ? [...wrong, finding(`after \${ comes a name and }; expected ${expected}`)]
    : wrong;
}
