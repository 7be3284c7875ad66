/** Generates `holdfast.yaml` from a Compose project, with the list of what was not translated. Pure. */
import { Document, isCollection, isPair, isScalar, visit } from 'yaml';
import { entriesOf, isMap, valueAt } from '@holdfast/base';
import { PORTABLE_YAML } from '@holdfast/base/yaml';
import { FileError, formatPath, parseApp, type FileProblem } from '@holdfast/spec/parse';
import type { FolderFacts } from '../folder-facts.ts';
import { initFile } from '../init-file.ts';
import type { ComposeSecrets } from './compose-secrets.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { hasPlaceholder, readable } from './project/placeholder.ts';
import { translateCompose } from './translate-compose.ts';
import type { Keys, Note } from './translation.ts';

export interface ComposeResult {
  /** `parseApp` accepts it. */
  readonly text: string;
  /** What was left out or needs a check, one line each. */
  readonly notes: readonly string[];
  readonly builds: readonly string[];
  readonly secrets: ComposeSecrets;
}

export function composeFile(facts: ComposeFacts, folder: FolderFacts): ComposeResult {
  const lines = new Set<string>();
  const note: Note = (path, message) => lines.add(printable(`${path}: ${message}`));
  const { file, builds, secrets } = translateCompose(facts, folder, note);
  const body = validText(file, note) ?? initFile(folder);
  const notes = [...lines];
  const header = [
    `Translated from ${printable(facts.names.join(' and '))} by \`holdfast init\`.`,
    ...(notes.length === 0 ? [] : ['Check these points, and then delete them:']),
    ...notes.map((line) => `- ${line}`),
  ];
  return {
    text: `${header.map((line) => `# ${line}\n`).join('')}\n${body}`,
    notes,
    secrets,
    builds: builds.map(printable),
  };
}

/** A line break would end a comment, and an escape sequence would reach the terminal. */
function printable(text: string): string {
  return readable(text).replace(/[\p{Cc}\u2028\u2029]/gu, ' ');
}

/**
 * Removes whatever Holdfast's own validation refuses, so that the translation need not repeat its rules. Returns
 * undefined if nothing valid remains.
 */
function validText(file: Keys, note: Note): string | undefined {
  for (const path of pathsIn(file).filter((keys) => hasPlaceholder(textAt(file, keys))))
    if (remove(file, path))
      note(path.join('.'), 'left out, because it uses a secret, or a variable that has no value in .env');
  for (;;) {
    const text = render(file);
    const [problem] = problemsOf(text);
    if (problem === undefined) return text;
    const path = pathsIn(file).findLast((keys) => `${problem.path}.`.startsWith(`${formatPath(keys)}.`));
    if (path === undefined || !remove(file, path)) {
      note('services', `none is translated: ${problem.path}: ${problem.message}`);
      return undefined;
    }
    note(path.join('.'), `left out of holdfast.yaml: ${problem.message.replace(/^remove it: /, '')}`);
  }
}

/** The maps whose entries can be removed one by one. Any other key of a service is removed as a whole. */
const DIVISIBLE =
  /^(services(\n[^\n]*(\n(env|files|volumes|ports|health))?)?|database(\nsettings|\nadditional(\n[^\n]*)?)?)$/;

/** Lists parents before their children. */
function pathsIn(value: unknown, path: readonly string[] = []): string[][] {
  if (path.length > 0 && !DIVISIBLE.test(path.join('\n'))) return [];
  return entriesOf(value).flatMap(([key, item]) => [[...path, key], ...pathsIn(item, [...path, key])]);
}

function textAt(file: Keys, path: readonly string[]): string {
  return DIVISIBLE.test(path.join('\n')) ? '' : JSON.stringify([path, valueAt(file, ...path)]);
}

function remove(file: Keys, path: readonly string[]): boolean {
  const parent = valueAt(file, ...path.slice(0, -1));
  return isMap(parent) && Reflect.deleteProperty(parent, path.at(-1) ?? '');
}

function problemsOf(text: string): readonly FileProblem[] {
  try {
    parseApp(text, 'holdfast.yaml');
    return [];
  } catch (error) {
    if (error instanceof FileError) return error.problems;
    throw error;
  }
}

/** A collection of scalars below a service goes on one line, as in the manual. */
function render(file: Keys): string {
  const document = new Document(file, PORTABLE_YAML);
  visit(document, (_, node, ancestors) => {
    if (!isCollection(node) || ancestors.filter(isPair).length < 3) return;
    node.flow = node.items
      .map((item) => (isPair(item) ? item.value : item))
      .every((item) => isScalar(item) && !String(item.value).includes('\n'));
  });
  return document.toString({ lineWidth: 0, singleQuote: true });
}
