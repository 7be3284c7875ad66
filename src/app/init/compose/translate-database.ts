/** Translates the MariaDB or MySQL service into `database`. Pure. */
import { posix } from 'node:path';
import { defined } from '../../../base/defined.ts';
import { settingNumber } from '../../database-settings.ts';
import { unlessEmpty } from '../../to-service.ts';
import { hasPlaceholder, isSecretName } from './project/placeholder.ts';
import { shellWord } from '../../../base/shell-command.ts';
import { namesLike } from '../../validation/refused-settings.ts';
import { noteOtherKeys, type Keys, type Note, type Peer, type ServiceContext } from './translation.ts';

/** Holdfast has its own accounts, health checks and process for the server. */
const REPLACED_KEYS: readonly string[] = [
  'image',
  'restart',
  'healthcheck',
  'expose',
  'container_name',
  'hostname',
  'secrets',
  'configs',
  'networks',
];
const ACCOUNT_VARIABLE = /^(MYSQL|MARIADB)_(DATABASE|USER|\w*PASSWORD\w*|ROOT_HOST|AUTO_UPGRADE)(_FILE)?$/;

/** Options that only MySQL has, or that are not system variables. */
const NOT_SETTINGS =
  namesLike(`default_authentication_plugin authentication_policy mysql_native_password caching_sha2_* mysqlx* user
  innodb_file_format innodb_large_prefix innodb_redo_log_capacity innodb_dedicated_server enforce_gtid_consistency log_error_* log_timestamps
  default_character_set character_set_client_handshake symbolic_links host_cache external_locking ssl console verbose memlock`);

/** As an option without a value, these switch the variable of the same name on. */
const SWITCHES = namesLike(
  'innodb_* log_* *_log local_infile explicit_defaults_for_timestamp performance_schema',
);

type Option = readonly [name: string, value: string | undefined];

export function translateDatabase({ peer, databaseName: name = '', note }: ServiceContext): Keys {
  note(
    '',
    'became `database`, an empty MariaDB with generated accounts; load a dump with `holdfast database import`',
  );
  noteLeftOut(peer, note);
  const { innodb_buffer_pool_size: pool, ...settings } = Object.fromEntries([
    ...peer.files
      .filter(isOptionFile)
      .flatMap(({ key, text = '' }) => toSettings(fileOptions(text), key, note)),
    ...toSettings(commandOptions(peer.source.command ?? [], note), 'command', note),
  ]);
  const bytes = Number(settingNumber(pool ?? ''));
  const written = peer.files.find(({ path }) => path === name)?.text?.trim() ?? name;
  return {
    topology: 'single',
    ...defined({
      name: /^$|^\//.test(written) || hasPlaceholder(written) ? undefined : written,
      memory: pool && `${Math.ceil(bytes / 1024 ** 2)}Mi`,
      settings: unlessEmpty(settings),
    }),
  };
}

function isOptionFile({ path }: { readonly path: string }): boolean {
  return path.endsWith('.cnf');
}

function noteLeftOut({ source, files }: Peer, note: Note): void {
  noteOtherKeys(source, [...REPLACED_KEYS, 'environment', 'env_file', 'command', 'volumes'], '', note);
  for (const name of Object.keys(source.environment ?? {}).filter((key) => !ACCOUNT_VARIABLE.test(key)))
    note(
      `environment.${name}`,
      name === 'TZ' ? 'left out; see `time_zone` in `database.settings`' : 'left out',
    );
  noteFiles(
    files.filter((one) => one.key !== 'secrets' && !isOptionFile(one)),
    note,
  );
  const others = (source.volumes ?? []).filter(
    ({ target }) =>
      !/^\/(var\/lib\/mysql|bitnami(\/\w+)*)\/?$/.test(target) &&
      !files.some(({ path }) => path.startsWith(target)),
  );
  for (const { target } of others)
    note(
      'volumes',
      `${target} is left out; use \`migrations\` for SQL files, and \`database.settings\` for options`,
    );
}

/** An import needs an empty database, so one command loads all SQL files, in the order in which the image ran them. */
function noteFiles(files: Peer['files'], note: Note): void {
  const scripts = files
    .filter(({ path }) => /\.sql(\.(gz|zst|xz|bz2))?$/.test(path))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
  for (const { key, path } of files.filter((one) => !scripts.includes(one))) note(key, `${path} is left out`);
  const command = importCommand(scripts.map(({ path, file = path }) => file));
  const [first, second] = scripts;
  if (second !== undefined) note(second.key, `its SQL files are not run; to load them: ${command}`);
  else if (first !== undefined) note(first.key, `${first.path} is not run; to load it: ${command}`);
}

/** The formats that the official images unpack. */
const UNPACKERS: ReadonlyMap<string, string> = new Map([
  ['.gz', 'gzip -dc'],
  ['.zst', 'zstd -dc'],
  ['.xz', 'xz -dc'],
  ['.bz2', 'bzip2 -dc'],
]);

/** A pipe would import the other files even if one could not be read. The image also ran a last statement without a semicolon. */
function importCommand(files: readonly string[]): string {
  const [first = '', second] = files;
  if (second === undefined && !/\.(xz|bz2)$/.test(first))
    return `holdfast database import ${shellWord(first)} --context .`;
  const reads = files.map((file) => `${UNPACKERS.get(posix.extname(file)) ?? 'cat'} ${shellWord(file)}`);
  const joined = reads.flatMap((read) => [read, String.raw`printf '\n;\n'`]).join(' && ');
  return `sql=$(mktemp) && (${joined}) > "$sql" && holdfast database import "$sql" --context . && rm "$sql"`;
}

function commandOptions(command: readonly string[], note: Note): Option[] {
  return command.flatMap((word, index): Option[] => {
    const [, name, value] = /^--([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    const next = command[index + 1] ?? '-';
    if (name !== undefined) return [[name, value ?? (next.startsWith('-') ? undefined : next)]];
    const isValue = /^--[\w-]+$/.test(String(command[index - 1])) && !word.startsWith('-');
    if (!isValue && !/^(mysqld|mariadbd)$/.test(word))
      note('command', 'an argument is left out; see `database.settings`');
    return [];
  });
}

function fileOptions(text: string): Option[] {
  const sections = text
    .split(/^[ \t]*(?=\[)/m)
    .filter((section) => /^\[(mysqld|mariadbd?|server)\]/i.test(section));
  const lines = sections.join('\n').matchAll(/^[ \t]*([\w-]+)[ \t]*(?:=([^#\n]*))?/gm);
  return [...lines].map(([, name = '', value]) => [name, value?.trim()]);
}

function toSettings(options: readonly Option[], path: string, note: Note): [string, string][] {
  return options.flatMap((option): [string, string][] => {
    const [name, value] = settingOf(option);
    const isSetting = value !== undefined && !NOT_SETTINGS.test(name) && !isSecretName(name);
    if (isSetting && !hasPlaceholder(value) && !value.includes('_0900_')) return [[name, value]];
    note(path, `--${option[0]} is left out; see \`database.settings\``);
    return [];
  });
}

function settingOf([option, value]: Option): Option {
  const name = option
    .toLowerCase()
    .replaceAll('-', '_')
    .replace(/^loose_/, '');
  if (value !== undefined) return [name, value.replace(/^(["'])(.*)\1$/, '$2')];
  const plain = name.replace(/^(skip|disable|enable)_/, '');
  return SWITCHES.test(plain) ? [plain, /^(skip|disable)_/.test(name) ? 'OFF' : 'ON'] : [name, undefined];
}
