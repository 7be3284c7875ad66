/** Compose's `${NAME}` syntax. A variable that has no value, or whose name suggests a secret, becomes a placeholder. Pure. */
import { isMap } from '@holdfast/base';
import { invalid } from './invalid.ts';
import { hidden, isSecretName, placeholder, revealed, withoutMarks } from './placeholder.ts';

/** Returns the value of a variable, which may contain placeholders. */
export type Lookup = (name: string) => string | undefined;

/** Interpolates every value of a document. Keys are not interpolated. */
export function interpolateAll(value: unknown, lookup: Lookup, file: string): unknown {
  if (typeof value === 'string') return interpolate(value, lookup, file);
  if (Array.isArray(value)) return value.map((item) => interpolateAll(item, lookup, file));
  if (!isMap(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [withoutMarks(key), interpolateAll(item, lookup, file)]),
  );
}

const MOST_NESTED_DEFAULTS = 8;

function balanced(depth: number): string {
  return depth === 0 ? '[^{}]*' : String.raw`(?:[^{}]|\{${balanced(depth - 1)}\})*`;
}

const REFERENCE = new RegExp(
  String.raw`\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(?:(:?)([-+?])(${balanced(MOST_NESTED_DEFAULTS)}))?\})`,
  'g',
);

/** How many characters variables may add to one value. Linux allows half of that for an environment variable. */
const MOST_ADDED = 256 * 1024;

/** @throws UserError if the value gets too long, as it does when each variable repeats the one before */
export function interpolate(text: string, lookup: Lookup, file: string): string {
  let added = 0;
  return withoutMarks(text).replace(REFERENCE, (_, ...groups: (string | undefined)[]) => {
    const [bare, braced, colon, operator, word = ''] = groups;
    const name = bare ?? braced;
    if (name === undefined) return '$';
    const value = lookup(name);
    const set = colon === ':' && revealed(value ?? '') === '' ? undefined : value;
    const result = substitute(name, set, operator, interpolate(word, lookup, file));
    added += result.length;
    if (added > MOST_ADDED)
      throw invalid(`${file}: a value that uses \${${name}} expands to more than ${MOST_ADDED / 1024} KiB`);
    return result;
  });
}

function substitute(
  name: string,
  value: string | undefined,
  operator: string | undefined,
  word: string,
): string {
  if (operator === '+') return value === undefined ? '' : word;
  const known = value ?? (operator === '-' ? word : undefined);
  if (known !== undefined) return isSecretName(name) ? hidden(name, known) : known;
  return placeholder({ kind: operator === '?' || isSecretName(name) ? 'required' : 'unset', name });
}
