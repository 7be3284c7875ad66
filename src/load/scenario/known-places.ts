/** Whether each `${name}` in a scenario file is something that the scenario knows. Pure. */
import type { Finding } from '../../app/finding.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { entriesOf, keysOf, valueAt } from '../../base/raw-value.ts';
import { GIVEN_NAMES, parseTemplate, placesIn } from './template.ts';

/** What is between the braces of a place that nobody would fill in. */
const NO_PLACE = /\$\{(?!(other\.)?[A-Za-z_][A-Za-z0-9_]*\})/;

interface Names {
  readonly own: readonly string[];
  /** Of another user less is known: not what she was answered. */
  readonly ofOthers: readonly string[];
}

/** Findings for plain data that may be wrong anywhere. */
export function unknownPlaces(data: unknown): Finding[] {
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

function check(value: unknown, path: readonly string[], names: Names): Finding[] {
  if (typeof value === 'string') return checkText(value, path, names);
  const children = Array.isArray(value)
    ? value.map((child: unknown, at) => [String(at), child] as const)
    : entriesOf(value);
  return children.flatMap(([key, child]) => check(child, [...path, key], names));
}

function checkText(text: string, path: readonly string[], { own, ofOthers }: Names): Finding[] {
  const expected = `\${NAME} with one of ${own.join(', ')}`;
  const finding = (message: string): Finding => ({ path, part: 'value', message, expected });
  const wrong = placesIn(parseTemplate(text)).flatMap(({ name, ofOther }) => {
    const known = ofOther ? ofOthers : own;
    if (known.includes(name)) return [];
    const nearest = nearestName(name, known);
    const prefix = ofOther ? 'other.' : '';
    const hint =
      nearest === undefined ? `there is ${known.join(', ')}` : `did you mean "${prefix}${nearest}"?`;
    return [finding(`nothing is called "${prefix}${name}" here; ${hint}`)];
  });
  return NO_PLACE.test(text)
    ? [...wrong, finding(`after \${ comes a name and }; expected ${expected}`)]
    : wrong;
}
