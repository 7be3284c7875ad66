/** Works out what a container that runs Flyway does, from its command, its variables and its configuration files. Pure. */
import { posix } from 'node:path';
import { databasesIn } from './database-use.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { isFlyway } from './known-images.ts';
import { splitWords } from './shell-words.ts';
import { below } from './source-files.ts';
import type { KeptService } from './translation.ts';

/** A file of the project that the container has. */
export interface FlywayFile {
  /** The path in the container. */
  readonly path: string;
  readonly file: string;
  readonly text: string;
}

export interface Flyway {
  /** By their name in lower case, without `flyway.` and underscores. Each has its name as it is written. */
  readonly settings: ReadonlyMap<string, { readonly name: string; readonly value: string }>;
  readonly url: string;
  /** The first one has the history, and is the default of the files. */
  readonly databases: readonly string[];
  /** Such as `migrate`. */
  readonly commands: readonly string[];
  /** Whether its script does more than to wait and to run Flyway. */
  readonly runsMore: boolean;
  readonly locations: readonly string[];
  /** The files in the locations. */
  readonly files: readonly FlywayFile[];
}

type Setting = readonly [name: string, value: string];

const ONLY_WAITS = /^(\S*\/)?(sleep|echo|set|wait\S*|dockerize|nc|until|while|do|done|true|exit)$/;

/** Returns undefined for any other container. */
export function flywayOf(service: KeptService, facts: ComposeFacts): Flyway | undefined {
  if (!isFlyway(service.image)) return undefined;
  const { variables, source, image } = service;
  const { words, runsMore } = invocationOf(service);
  const given: Setting[] = [
    ...Object.entries(variables).flatMap(([name, value]): Setting[] =>
      name.startsWith('FLYWAY_') ? [[name, value]] : [],
    ),
    ...words.flatMap((word): Setting[] => {
      const [, name, value = ''] = /^-([\w.]+)=(.*)$/s.exec(word) ?? [];
      return name === undefined ? [] : [[name, expanded(value, variables)]];
    }),
  ];
  const early = byKey(given);
  const folder = posix.resolve(
    '/flyway',
    source.working_dir ?? image.WorkingDir ?? '',
    early.get('workingdirectory')?.value ?? '',
  );
  const placed = placedFiles(service, facts);
  const configs = [
    ...['/flyway/conf', folder].flatMap((place) => [`${place}/flyway.conf`, `${place}/flyway.toml`]),
    ...listOf(early.get('configfiles')?.value).map((path) => posix.resolve(folder, path)),
  ].flatMap((path) =>
    settingsIn([...service.files, ...placed].find((one) => one.path === path)?.text ?? '', variables),
  );
  const settings = byKey([...configs, ...given]);
  const valueOf = (key: string): string | undefined => settings.get(key)?.value;
  const url = valueOf('url') ?? '';
  const locations = listOf(valueOf('locations') ?? '/flyway/sql');
  const schemas = [...listOf(valueOf('defaultschema')), ...listOf(valueOf('schemas'))];
  return {
    settings,
    url,
    databases: schemas.length > 0 ? [...new Set(schemas)] : databasesIn(url).slice(0, 1),
    commands: words.filter((word) => /^[a-z]+$/.test(word)),
    runsMore,
    locations,
    files: placed.filter(({ path }) => locations.some((location) => isIn(path, location, folder))),
  };
}

function isIn(path: string, location: string, folder: string): boolean {
  const place = posix.resolve(folder, location.replace(/^filesystem:/, ''));
  return below(place, path) !== undefined || posix.matchesGlob(path, `${place}/**`);
}

/** A later setting overrides an earlier one. */
function byKey(settings: readonly Setting[]): Flyway['settings'] {
  return new Map(
    settings.map(([name, value]) => [
      name
        .toLowerCase()
        .replace(/^flyway[._]/, '')
        .replaceAll(/[._]/g, ''),
      { name, value },
    ]),
  );
}

function listOf(value = ''): string[] {
  return value
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);
}

function expanded(text: string, variables: KeptService['variables']): string {
  return text.replaceAll(
    /\$\{(?:env\.)?(\w+)\}|\$(\w+)/g,
    (all, braced?: string, bare?: string) => variables[braced ?? bare ?? ''] ?? all,
  );
}

/** Returns Flyway's arguments. The image's entrypoint is Flyway itself, and a shell in its place may wait for the database first. */
function invocationOf({ source, image, files }: KeptService): { words: string[]; runsMore: boolean } {
  const entrypoint = source.entrypoint ?? (image.Entrypoint?.length ? image.Entrypoint : ['flyway']);
  const all = [...entrypoint, ...(source.command ?? (source.entrypoint ? [] : image.Cmd) ?? [])];
  const script = all.includes('-c')
    ? all[all.indexOf('-c') + 1]
    : files.find(({ path }) => all.slice(0, 2).includes(path))?.text;
  const lines = script?.replaceAll(/\\\n|^\s*#.*/gm, '').match(/(?:'[^']*'|"[^"]*"|&(?!&)|[^;&|\n])+/g);
  const commands = (lines?.map(splitWords) ?? [all]).filter(({ length }) => length > 0);
  const startOf = (words: readonly string[]): number =>
    words.findLastIndex((word) => /^([\w./]*\/)?flyway$/.test(word));
  return {
    words: commands.flatMap((words) => (startOf(words) === -1 ? [] : words.slice(startOf(words) + 1))),
    runsMore: commands.some((words) => startOf(words) === -1 && !ONLY_WAITS.test(words[0] ?? '')),
  };
}

/** Reads both of Flyway's formats. Of TOML's tables, only that of the placeholders changes what a key means. */
function settingsIn(text: string, variables: KeptService['variables']): Setting[] {
  return text.split(/^(?=\[)/m).flatMap((table) => {
    if (/^\[(?!flyway[\].]|environments)/.test(table)) return [];
    const prefix = table.startsWith('[flyway.placeholders]') ? 'placeholders.' : '';
    return [
      ...table.replaceAll(/\\\r?\n\s*/g, '').matchAll(/^[ \t]*([\w.]+)[ \t]*=[ \t]*(\[[^\]]*\]|.*)/gm),
    ].map(([, name = '', value = '']): Setting => [
      prefix + name,
      expanded(value.replaceAll(/^\[|\]$|["']/g, '').trim(), variables),
    ]);
  });
}

/** A mount hides what the Dockerfile has copied to its place. */
function placedFiles(
  { source: { build, volumes = [] }, image }: KeptService,
  { flywayFiles }: ComposeFacts,
): FlywayFile[] {
  const copies = (image.copied ?? []).flatMap(({ sources, target }) =>
    sources.map((source) => ({ source: posix.join(build?.context ?? '.', source), target })),
  );
  const binds = volumes.filter(({ type }) => type === 'bind');
  return [...flywayFiles].flatMap(([file, text]) => {
    const copied = copies.flatMap(({ source, target }) => {
      const inner = posix.matchesGlob(file, source) ? '' : below(source, file);
      if (inner === undefined) return [];
      return inner === '' && posix.extname(target) !== ''
        ? target
        : posix.join(target, inner || posix.basename(file));
    });
    const mounted = binds.flatMap(({ source = '', target }) => {
      const inner = below(source, file);
      return inner === undefined ? [] : posix.resolve('/', target, inner);
    });
    const visible = copied.filter((path) => binds.every(({ target }) => below(target, path) === undefined));
    return [...visible, ...mounted].map((path) => ({ path, file, text }));
  });
}
