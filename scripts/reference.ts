/**
 * `npm run reference` generates the reference pages from the schema of `holdfast.yaml` and from the command line.
 * A test fails when they are stale.
 */
import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { CPU_PATTERN, DURATION_PATTERN, PERCENT_PATTERN, SIZE_PATTERN } from '@holdfast/base/text';
import { commandLine } from '@holdfast/cli/testing';
import { appJsonSchema } from '@holdfast/spec/schema';
import { SECTIONS, type ReferenceSection } from './reference-examples.ts';

interface Schema {
  readonly type?: string;
  readonly pattern?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly required?: readonly string[];
}

const GENERATED = '<!-- Written by `npm run reference`. -->';

/** Returns the reference of `holdfast.yaml`: for each section, an example and a row for each key. */
export function fileReference(): string {
  const bySection = Map.groupBy(keys(appJsonSchema() as Schema, ''), ({ path }) => sectionOf(path));
  const sections = SECTIONS.flatMap((section) => [
    `## ${section.title}`,
    '',
    `See [${section.guide.replace(/#.*/, '')}](../${section.guide}).`,
    '',
    '```yaml',
    section.example,
    '```',
    '',
    '| Key | Type | Default | Description |',
    '|---|---|---|---|',
    ...(bySection.get(section) ?? []).map(row),
    '',
  ]);
  return [
    '# holdfast.yaml',
    GENERATED,
    '',
    'A file needs `name` and `services`, and each service needs `run`, `command` or `image`. NAME stands for a name that you choose.',
    'Some keys apply to only one platform, as their description says. `holdfast schema` prints a JSON Schema for editors.',
    '',
    'A duration is written as `500ms`, `30s`, `10m` or `1h`, a size as `64Ki`, `10Mi` or `1Gi`, CPU as `250m` or `"1"`, and a percentage as `70%`.',
    '',
    ...sections,
  ].join('\n');
}

/** Returns the section that names the key or its nearest parent. @throws if there is none */
function sectionOf(path: string): ReferenceSection {
  const section = SECTIONS.find(({ keys }) => keys.includes(path));
  if (section !== undefined) return section;
  const parent = path.replace(/(\[\])?\.[^.]+$/, '');
  if (parent === path) throw new Error(`add the key ${path} to a section in scripts/reference-examples.ts`);
  return sectionOf(parent);
}

/** Returns the reference of the command line: the help of every command, including the hidden ones. */
export function commandReference(): string {
  const streams = { stdout: process.stdout, stderr: process.stderr, cwd: '/', env: {} };
  const idle = new AbortController().signal;
  const program = commandLine({ ...streams, interrupted: idle, hurried: idle }, () => undefined);
  const overview = ['```text', helpOf(program), '```', ''];
  return ['# Command line', GENERATED, '', ...overview, ...commands(program, 'holdfast')].join('\n');
}

function commands(parent: Command, name: string): string[] {
  const visible = parent.createHelp().visibleCommands(parent);
  return parent.commands.flatMap((command) => {
    const full = `${name} ${command.name()}`;
    if (command.commands.length > 0) return commands(command, full);
    const note = visible.includes(command)
      ? []
      : ['Holdfast runs this command itself, so `--help` does not list it.', ''];
    return [`## ${full}`, '', ...note, '```text', helpOf(command), '```', ''];
  });
}

/** Captures what `--help` prints, because `helpInformation` omits the examples from `addHelpText`. */
function helpOf(command: Command): string {
  let help = '';
  command.configureOutput({
    writeOut: (text) => (help += text),
    getOutHelpWidth: () => 100,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  return help.trimEnd();
}

interface Key {
  readonly path: string;
  readonly schema: Schema;
  readonly required: boolean;
}

function keys(schema: Schema, path: string): Key[] {
  const named = Object.entries(schema.properties ?? {}).flatMap(([name, child]): Key[] => {
    const here = path === '' ? name : `${path}.${name}`;
    return [
      { path: here, schema: child, required: schema.required?.includes(name) === true },
      ...keys(child, here),
    ];
  });
  const { additionalProperties: each, items } = schema;
  if (items !== undefined) return keys(items, `${path}[]`);
  return typeof each === 'object' ? [...named, ...keys(each, `${path}.NAME`)] : named;
}

function row({ path, schema, required }: Key): string {
  const fallback = isPlain(schema.default) ? `\`${String(schema.default)}\`` : '';
  return `| \`${path}\` | ${typeOf(schema)} | ${required ? 'required' : fallback} | ${schema.description ?? ''} |`;
}

/** The string types that have a unit, by their pattern in the JSON Schema. */
const QUANTITIES: ReadonlyMap<string | undefined, string> = new Map([
  [DURATION_PATTERN.source, 'duration'],
  [SIZE_PATTERN.source, 'size'],
  [CPU_PATTERN.source, 'CPU'],
  [PERCENT_PATTERN.source, 'percentage'],
]);

function typeOf(schema: Schema): string {
  const { type, items, additionalProperties: each } = schema;
  if (schema.enum !== undefined) return schema.enum.map((value) => `\`${String(value)}\``).join(', ');
  if (Array.isArray(type)) return 'scalar';
  if (type === undefined) return 'integer or string';
  if (typeof each === 'object' && Object.keys(each).length === 0) return 'map';
  if (items !== undefined) return `list of ${typeOf(items)}s`;
  if (typeof each === 'object') return `map of ${typeOf(each)}s`;
  if (type === 'integer') return `integer, ${schema.minimum} to ${schema.maximum}`;
  return QUANTITIES.get(schema.pattern) ?? type;
}

function isPlain(value: unknown): boolean {
  return ['string', 'number', 'boolean'].includes(typeof value);
}

/** Returns the pages by their paths in the repository. */
export function referencePages(): Record<string, string> {
  return {
    'docs/reference/holdfast-yaml.md': fileReference(),
    'docs/reference/command-line.md': commandReference(),
  };
}

if (import.meta.main)
  for (const [file, text] of Object.entries(referencePages()))
    writeFileSync(new URL(`../${file}`, import.meta.url), text);
