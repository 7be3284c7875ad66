/**
 * Flyway's placeholders: `${name}` in a file stands for a value that is set elsewhere. Pure. The values are read from a
 * flyway.conf beside the migrations, whose other settings are ignored:
 *
 *     flyway.placeholders.site=https://example.org
 *     flyway.placeholderReplacement=false
 */

/** The name of the settings file. */
export const placeholderFile = 'flyway.conf';

export interface Placeholders {
  /** The folder has a flyway.conf. Without one, `${name}` in quotes or a comment is ordinary text. */
  readonly isConfigured: boolean;
  /** Whether placeholders are replaced. Otherwise the text is taken literally. */
  readonly areReplaced: boolean;
  readonly prefix: string;
  readonly suffix: string;
  readonly values: ReadonlyMap<string, string>;
  /** Only the placeholder settings, because the file's other lines may contain passwords. */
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

/** Reads the placeholder settings of a flyway.conf. An empty or missing file gives Flyway's defaults. */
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

/** Only text of this form counts as a placeholder name. */
const placeholderName = /^[^\s'"`](?:[^\n'"`]*[^\s'"`])?$/;

export interface Replaced {
  readonly text: string;
  /** The names of the placeholders without a value, each listed once. */
  readonly missing: readonly string[];
}

/** Replaces the placeholders that have a value, and leaves the others. */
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

/** Returns the message for a placeholder without a value. */
export function missingValue({ prefix, suffix }: Placeholders, name: string): string {
  return (
    `${prefix}${name}${suffix} is a Flyway placeholder without a value: in a file ${placeholderFile} beside the migrations write ` +
    `flyway.placeholders.${name}=VALUE, or flyway.placeholderReplacement=false if the text is meant literally`
  );
}
