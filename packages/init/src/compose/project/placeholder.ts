/**
 * A placeholder stands in a text for a value that must not be written into `holdfast.yaml`, or is not known yet. It consists of
 * private-use characters, so it survives splitting and merging, and no pattern matches inside it. Pure.
 */

export interface Placeholder {
  /** Holdfast sets a `provided` variable. Compose reads an `unset` one as empty, and the user must supply a `required` one. */
  readonly kind: 'provided' | 'secret' | 'unset' | 'required';
  readonly name: string;
  /** The secret, or what a provided variable is on every cluster. */
  readonly value?: string | undefined;
}

/** A noncharacter, which is reserved for use inside programs. */
const MARK = '\uFDD0';
const PRIVATE_USE = 0xe0_00;

export function placeholder({ kind, name, value }: Placeholder): string {
  const bytes = Buffer.from(JSON.stringify({ kind, name, value }));
  return `${MARK}${Array.from(bytes, (byte) => String.fromCharCode(PRIVATE_USE + byte)).join('')}${MARK}`;
}

function decode(code: string): Placeholder {
  return JSON.parse(
    Buffer.from(Array.from(code, (one) => one.charCodeAt(0) - PRIVATE_USE)).toString(),
  ) as Placeholder;
}

/** Keeps a user's text from being mistaken for a placeholder. */
export function withoutMarks(text: string): string {
  return text.replaceAll(MARK, '');
}

export function hasPlaceholder(text: string): boolean {
  return text.includes(MARK);
}

const ENCODED = /\uFDD0([\uE000-\uE0FF]+)\uFDD0/g;

export function placeholdersIn(text: string): Placeholder[] {
  return [...text.matchAll(ENCODED)].map(([, code = '']) => decode(code));
}

/** Rewrites the literal parts of a text and its placeholders, each in their own way, from left to right. */
export function rewrite(
  text: string,
  literal: (part: string) => string,
  variable: (found: Placeholder) => string,
): string {
  return text
    .split(ENCODED)
    .map((part, index) => (index % 2 === 0 ? literal(part) : variable(decode(part))))
    .join('');
}

/** Writes placeholders as `${NAME}`, for messages. */
export function readable(text: string): string {
  return rewrite(text, String, ({ name }) => `\${${name}}`);
}

/** Returns the text as Compose has it, with its secrets. */
export function revealed(text: string): string {
  return rewrite(text, String, ({ value = '' }) => value);
}

/** Replaces the placeholders of one kind by their values, as far as they have any. */
export function filled(text: string, kind: 'provided' | 'secret'): string {
  return rewrite(
    text,
    String,
    (found) => (found.kind === kind ? found.value : undefined) ?? placeholder(found),
  );
}

/** Values that switch something on or off, or stand for no password. */
const NO_SECRET = /^(|true|false|yes|no|on|off|null|none|0|1)$/i;

/** Turns a text into the secret `name`. Parts that have no value yet stay placeholders of their own. */
export function hidden(name: string, text: string): string {
  if (NO_SECRET.test(text) || rewrite(text, String, () => '') === '') return text;
  return rewrite(
    filled(text, 'secret'),
    (value) => value && placeholder({ kind: 'secret', name, value }),
    placeholder,
  );
}

/** Returns whether the name of a variable or an option suggests that its value is a secret. */
export function isSecretName(name: string): boolean {
  return (
    /pass(?!ive|enger|bolt)|.pwd|(^|[_-])pw$|secret|token|salt|credential|keys?$|key[_-]?base|auth$|licen[cs]e$|webhook(_url)?$/i.test(
      name,
    ) &&
    !/[_-](file|path|dir|host|port|user|username|enabled?|length|ttl|expiry|timeout|version|tag|image)$|allow_empty/i.test(
      name,
    )
  );
}
