/** Parses a Compose file, and merges one model into another. Pure. */
import { isPair, isScalar, LineCounter, parseDocument, visit, type Document } from 'yaml';
import { isMap, valueAt } from '@holdfast/base';
import { formatPath } from '@holdfast/spec/parse';
import { composeSchema, type Compose } from './compose-schema.ts';
import { interpolateAll, type Lookup } from './interpolate.ts';
import { invalid } from './invalid.ts';

export interface ComposeText {
  readonly name: string;
  readonly text: string;
}

export interface ParsedCompose {
  readonly name: string;
  readonly compose: Compose;
  /** The document as it was written. */
  readonly data: unknown;
  /** The paths with the tag `!override` or `!reset`, which are not merged with the earlier value. */
  readonly replaced: ReadonlySet<string>;
}

/**
 * The errors quote nothing from the file, because it may contain passwords.
 * @throws UserError if it is not a Compose file
 */
export function parseCompose(file: ComposeText, lookup: Lookup): ParsedCompose {
  const { data, replaced } = readDocument(file);
  const parsed = composeSchema.safeParse(withoutEmptyKeys(interpolateAll(data, lookup, file.name), 3) ?? {});
  if (parsed.success) return { name: file.name, compose: parsed.data, data, replaced };
  const path = formatPath(parsed.error.issues[0]?.path.map(String) ?? []);
  throw invalid(
    `${file.name}: ${path === '' ? 'the file' : path} does not have the form that Compose defines`,
  );
}

function readDocument({ name, text }: ComposeText): { data: unknown; replaced: ReadonlySet<string> } {
  const lineCounter = new LineCounter();
  const document = parseDocument(text.replace(/\r\n?/g, '\n'), {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
    lineCounter,
  });
  const [error] = document.errors;
  if (error !== undefined) {
    const { line, col } = lineCounter.linePos(error.pos[0]);
    throw invalid(
      `${name}:${line}:${col}  this is not valid YAML (${error.code.toLowerCase().replaceAll('_', ' ')})`,
    );
  }
  const replaced = takeTags(document);
  visit(document, {
    Scalar(key, node) {
      if (
        key === 'value' &&
        node.type === 'PLAIN' &&
        node.tag === undefined &&
        typeof node.value === 'string'
      )
        node.value = canonical(node.value);
    },
  });
  try {
    // The copy fails for an anchor that contains itself.
    return { data: JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 10_000 }))), replaced };
  } catch {
    throw invalid(`${name}: an alias (*) has no anchor (&) before it, or cannot be expanded`);
  }
}

/** Compose reads a number or a boolean without quotes as such, so a container gets 1.1 for `1.10`, and 18 for `022`. */
function canonical(plain: string): string {
  if (/^(True|TRUE|False|FALSE)$/.test(plain)) return plain.toLowerCase();
  if (/^0[0-7]{1,15}$/.test(plain)) return String(Number.parseInt(plain, 8));
  return /^([-+]?\d{1,6}(\.\d+)?|0x[\da-fA-F]{1,12})$/.test(plain) ? String(Number(plain)) : plain;
}

function takeTags(document: Document): Set<string> {
  const paths = new Set<string>();
  visit(document, {
    Pair(_, pair, ancestors) {
      const { tag } = (pair.value ?? {}) as { tag?: string };
      if (tag !== '!reset' && tag !== '!override') return undefined;
      const keys = [...ancestors, pair].flatMap((node) =>
        isPair(node) && isScalar(node.key) ? [node.key.value] : [],
      );
      paths.add(JSON.stringify(keys));
      return tag === '!reset' ? visit.REMOVE : undefined;
    },
  });
  return paths;
}

/** A key without a value, such as `ports:` with every entry commented out, counts as missing. */
function withoutEmptyKeys(value: unknown, depth: number): unknown {
  if (depth === 0 || !isMap(value)) return value;
  const entries = Object.entries(value).filter(([, item]) => item !== null);
  return Object.fromEntries(entries.map(([key, item]) => [key, withoutEmptyKeys(item, depth - 1)]));
}

/** The lists that an override replaces. It extends all others. */
const COMMANDS: ReadonlySet<string | undefined> = new Set(['command', 'entrypoint', 'test']);
/** The lists in which an entry replaces an earlier one with the same target. */
const MOUNTS: ReadonlySet<string | undefined> = new Set(['volumes', 'secrets', 'configs']);

/** `path` is where both values are in the file that `replaced` belongs to. */
export function merge(
  base: unknown,
  over: unknown,
  path: readonly string[],
  replaced: ReadonlySet<string>,
): unknown {
  if (replaced.has(JSON.stringify(path)) || (over === null && !isMap(base))) return over;
  if (Array.isArray(base) && Array.isArray(over)) return mergeLists(base, over, path.at(-1));
  return mergeMaps(base, over, (key) =>
    merge(valueAt(base, key), valueAt(over, key), [...path, key], replaced),
  );
}

function mergeLists(
  base: readonly unknown[],
  over: readonly unknown[],
  key: string | undefined,
): readonly unknown[] {
  if (COMMANDS.has(key)) return over;
  const identity = (item: unknown): unknown =>
    valueAt(item, MOUNTS.has(key) ? 'target' : 'path') ?? JSON.stringify(item);
  return [...new Map([...base, ...over].map((item) => [identity(item), item])).values()];
}

function mergeMaps(base: unknown, over: unknown, mergeKey: (key: string) => unknown): unknown {
  if (!isMap(base) || !isMap(over ?? {})) return over ?? base;
  const keys = new Set([...Object.keys(base), ...Object.keys(over ?? {})]);
  const entries = [...keys].map((key) => [key, mergeKey(key)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}
