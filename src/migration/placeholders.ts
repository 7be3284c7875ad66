/**
 * Flyway's placeholders: `${name}` in a file stands for a value that is set elsewhere. Pure. Values are read from a file
 * flyway.conf beside the migrations, in Flyway's own words; its other settings are left alone.
 *
 *     flyway.placeholders.site=https://example.org
 *     flyway.placeholderReplacement=false
 */

/** Name of the file with the settings. */
export const placeholderFile = 'flyway.conf';

export interface Placeholders {
  /** The folder has a flyway.conf. Without one, `${name}` in quotes or a comment is ordinary text. */
  readonly isConfigured: boolean;
  /** Whether they are replaced; otherwise the text is meant as it stands. */
  readonly areReplaced: boolean;
  readonly prefix: string;
  readonly suffix: string;
  readonly values: ReadonlyMap<string, string>;
  /** The lines that say so, and no others of the file, which may hold passwords. */
  readonly settings: readonly string[];
}

const relevant = /^flyway\.placeholder(?:Replacement|Prefix|Suffix|s\.\S+)$/;

function settingsOf(text: string): [name: string, value: string][] {
  const lines = text.replaceAll(/\\\r?\n\s*/g, '').split(/\r?\n/);
  return lines.flatMap((line): [string, string][] => {
    const [, name = '', value = ''] = /^\s*([^#!\s=][^=\s]*)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
    return relevant.test(name) ? [[name, value]] : [];
  });
}

/** What a flyway.conf says of placeholders; Flyway's defaults for an empty or a missing one. */
export function readPlaceholders(text: string | undefined): Placeholders {
  const settings = new Map(settingsOf(text ?? ''));
  const own = 'flyway.placeholders.';
  return {
    isConfigured: text !== undefined,
    settings: [...settings].map(([name, value]) => `${name}=${value}`),
    areReplaced: settings.get('flyway.placeholderReplacement')?.toLowerCase() !== 'false',
    prefix: settings.get('flyway.placeholderPrefix') ?? '${',
    suffix: settings.get('flyway.placeholderSuffix') ?? '}',
    values: new Map(
      [...settings]
        .filter(([name]) => name.startsWith(own))
        .map(([name, value]) => [name.slice(own.length), value]),
    ),
  };
}

/** Of other text between the characters nobody has set a value. */
const placeholderName = /^[^\s'"`](?:[^\n'"`]*[^\s'"`])?$/;

export interface Replaced {
  readonly text: string;
  /** Names of placeholders that have no value, each once. */
  readonly missing: readonly string[];
}

/** Puts the values in; what has none stays. */
export function replacePlaceholders(
  text: string,
  { areReplaced, prefix, suffix, values }: Placeholders,
): Replaced {
  const missing = new Set<string>();
  if (!areReplaced || !text.includes(prefix)) return { text, missing: [] };
  const pieces: string[] = [];
  let from = 0;
  for (let start = text.indexOf(prefix); start !== -1; start = text.indexOf(prefix, from)) {
    const end = text.indexOf(suffix, start + prefix.length);
    if (end === -1) break;
    const name = text.slice(start + prefix.length, end);
    const value = values.get(name);
    const placeholder = text.slice(start, end + suffix.length);
    if (value === undefined && placeholderName.test(name)) missing.add(name);
    pieces.push(text.slice(from, start), value ?? placeholder);
    from = end + suffix.length;
  }
  return { text: pieces.join('') + text.slice(from), missing: [...missing] };
}

/** What to do about one without a value. */
export function missingValue({ prefix, suffix }: Placeholders, name: string): string {
  return (
    `${prefix}${name}${suffix} is a placeholder of Flyway without a value: in a file ${placeholderFile} beside the migrations write ` +
    `flyway.placeholders.${name}=VALUE, or flyway.placeholderReplacement=false when the text is meant as it stands`
  );
}
