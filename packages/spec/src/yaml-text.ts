/**
 * Parses YAML into raw data, and keeps the position of every key and value. It accepts only one document with plain
 * keys, and no anchors, aliases or tags. The library's messages are replaced, because they could quote a secret.
 */
import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type Document,
  type Node,
  type Pair,
} from 'yaml';
import { indexOf } from '@holdfast/base';

export interface TextPosition {
  /** The line, counted from 1. */
  readonly line: number;
  /** The column, counted from 1 in UTF-16 units. */
  readonly column: number;
}

export interface TextProblem extends TextPosition {
  readonly message: string;
  readonly expected: string;
}

export interface YamlText {
  /** Maps, lists, strings, numbers, booleans and null, or undefined if the text could not be parsed. */
  readonly data: unknown;
  readonly problems: readonly TextProblem[];
  /**
   * Returns the position of a key or its value. For a missing key, it returns that of the nearest existing parent's
   * key.
   */
  readonly place: (path: readonly string[], part: 'key' | 'value') => TextPosition;
}

interface YamlFault {
  readonly offset: number;
  readonly message: string;
  readonly expected: string;
  /** Whether the rest of the file can still be validated. */
  readonly harmless?: boolean;
}

/** Never throws. It accepts a byte order mark and CRLF line endings. */
export function readYaml(text: string): YamlText {
  const lines = new LineCounter();
  const placeOf = (offset: number): TextPosition => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const document = parseDocument(text.replace(/^\uFEFF/, ''), { lineCounter: lines, prettyErrors: false });
  const syntax = syntaxFaults(document);
  const faults = syntax.every(isHarmless) ? [...syntax, ...unwantedParts(document)] : syntax;
  const usable = faults.every(isHarmless);
  return {
    data: usable ? (document.toJS() as unknown) : undefined,
    problems: faults.map(({ offset, message, expected }) => ({ ...placeOf(offset), message, expected })),
    place: (path, part) => placeOf(offsetOf(document.contents, path, part)),
  };
}

const YAML_MESSAGES: Readonly<Record<string, { message: string; expected: string }>> = {
  DUPLICATE_KEY: { message: 'this key appears twice', expected: 'each key once' },
  TAB_AS_INDENT: { message: 'a tab in the indentation; use spaces', expected: 'spaces' },
  MULTIPLE_DOCS: {
    message: 'a second YAML document begins here; only one is allowed',
    expected: 'one document',
  },
  TAG_RESOLVE_FAILED: {
    message: 'YAML tags (!) cannot be used; put text with ! in quotes',
    expected: 'plain values',
  },
  BAD_INDENT: {
    message: 'the indentation does not fit the lines above, or a bracket is not closed',
    expected: 'the keys of a map in one column',
  },
  BAD_ALIAS: { message: 'aliases (*) cannot be used; put text with * in quotes', expected: 'a plain value' },
  UNEXPECTED_TOKEN: { message: 'this does not belong here', expected: 'key: value' },
  MULTILINE_IMPLICIT_KEY: { message: 'this line is not "key: value"', expected: 'key: value' },
  MISSING_CHAR: {
    message: 'a closing quote, a comma or a colon is missing before this',
    expected: 'complete YAML',
  },
  BAD_SCALAR_START: { message: 'text that begins with @, ` or % needs quotes', expected: 'quotes' },
  BLOCK_AS_IMPLICIT_KEY: {
    message: 'a second ": " in one line; put text with a colon in quotes',
    expected: 'quotes',
  },
  BAD_DQ_ESCAPE: {
    message: 'an unknown escape after \\; single quotes take \\ as it is',
    expected: 'a known escape',
  },
};

/** Keeps only the first fatal syntax error, because the others usually follow from it. */
function syntaxFaults(document: Document.Parsed): YamlFault[] {
  const faults = [...document.errors, ...document.warnings].map((problem): YamlFault => {
    const words = YAML_MESSAGES[problem.code] ?? { message: 'this is not valid YAML', expected: 'YAML' };
    return { offset: problem.pos[0], ...words, harmless: problem.code === 'DUPLICATE_KEY' };
  });
  const broken = faults.find((fault) => !isHarmless(fault));
  return broken === undefined ? faults : [...faults.filter(isHarmless), broken];
}

function isHarmless(fault: YamlFault): boolean {
  return fault.harmless === true;
}

function unwantedParts(document: Document.Parsed): YamlFault[] {
  const faults: YamlFault[] = [];
  visit(document, {
    Node: (_, node) => {
      const fault = unwantedNode(node);
      if (fault !== undefined) faults.push({ offset: node.range?.[0] ?? 0, ...fault });
    },
    Pair: (_, pair) => {
      const fault = unwantedKey(pair);
      if (fault !== undefined) faults.push({ offset: startOf(pair.key) ?? 0, ...fault });
    },
  });
  return faults;
}

function unwantedNode(node: Node): Omit<YamlFault, 'offset'> | undefined {
  if (isAlias(node))
    return { message: 'aliases (*) cannot be used; write the value out', expected: 'a plain value' };
  if ('anchor' in node && node.anchor !== undefined) {
    return { message: 'anchors (&) cannot be used; put text with & in quotes', expected: 'a plain value' };
  }
  return undefined;
}

function unwantedKey(pair: Pair): Omit<YamlFault, 'offset'> | undefined {
  // `__proto__` would set an object's prototype instead of a key.
  if (isScalar(pair.key) && pair.key.value !== '__proto__') return undefined;
  return { message: 'this cannot be a key; use a name', expected: 'a name' };
}

function offsetOf(root: unknown, path: readonly string[], part: 'key' | 'value'): number {
  let value = root;
  let keyOffset = startOf(root) ?? 0;
  for (const name of path) {
    const child = childOf(value, name);
    if (child === undefined) return keyOffset;
    keyOffset = startOf(child.key) ?? keyOffset;
    value = child.value;
  }
  return part === 'key' || isNothing(value) ? keyOffset : (startOf(value) ?? keyOffset);
}

/** Returns a map's entry or a list's item. An item serves as its own key. */
function childOf(parent: unknown, name: string): { key: unknown; value: unknown } | undefined {
  if (!isSeq(parent)) return findPair(parent, name);
  const value = parent.items[indexOf(name)];
  return value === undefined ? undefined : { key: value, value };
}

/** Returns the last of duplicate keys, because that is the one whose value the data has. */
function findPair(map: unknown, name: string): Pair | undefined {
  if (!isMap(map)) return undefined;
  return map.items.findLast((pair) => isScalar(pair.key) && keyText(pair.key.value) === name);
}

/** Converts a key to the string that the raw data uses for it. A null key becomes empty. */
function keyText(key: unknown): string {
  if (key === null) return '';
  return typeof key === 'string' ? key : JSON.stringify(key);
}

/** A `key:` without a value has no position of its own. */
function isNothing(node: unknown): boolean {
  return isScalar(node) && node.value === null;
}

function startOf(node: unknown): number | undefined {
  return isNode(node) ? node.range?.[0] : undefined;
}
