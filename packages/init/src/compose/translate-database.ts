/** Translates the MariaDB or MySQL service into `database`. Pure. */
import { defined } from '@holdfast/base';
import { namesLike, settingNumber } from '@holdfast/mariadb/options';
import { unlessEmpty } from '@holdfast/spec/parse';
import { hasPlaceholder, isSecretName } from './project/placeholder.ts';
import { sqlScriptsOf } from './start-up-scripts.ts';
import { translateInitialData } from './translate-initial-data.ts';
import { translateLogins } from './translate-logins.ts';
import { translateTimeZone, ZONE_FILE } from './translate-time-zone.ts';
import {
  noteOtherKeys,
  type Keys,
  type Migrations,
  type Note,
  type KeptService,
  type ServiceContext,
} from './translation.ts';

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
const ACCOUNT_VARIABLE =
  /^(MYSQL|MARIADB)_(DATABASE|USER|\w*PASSWORD\w*|ROOT_HOST|AUTO_UPGRADE|TCP_PORT)(_FILE)?$|^TZ$/;

/** Options that only MySQL has, or that are not system variables. */
const NOT_SETTINGS =
  namesLike(`default_authentication_plugin authentication_policy mysql_native_password caching_sha2_* mysqlx* user
  innodb_file_format innodb_large_prefix innodb_redo_log_capacity innodb_dedicated_server enforce_gtid_consistency log_error_* log_timestamps
  default_character_set character_set_client_handshake symbolic_links host_cache external_locking ssl console verbose memlock`);

/** As an option without a value, these switch the variable of the same name on. */
const SWITCHES = namesLike(
  'innodb_* log_* *_log local_infile explicit_defaults_for_timestamp performance_schema',
);

/** Options that set a variable of another name. */
const OTHER_NAMES: ReadonlyMap<string, string> = new Map([['default_time_zone', 'time_zone']]);

type Option = readonly [name: string, value: string | undefined];

export function translateDatabase(context: ServiceContext, migrations: Migrations): Keys {
  const { service, note } = context;
  note('', 'became `database`, a new MariaDB; to bring its data along, see `holdfast database import`');
  noteLeftOut(service, note);
  if (context.databases.main === undefined && context.services.length > 1)
    note(
      '',
      'has no name that the project shows; if the code names its database, set `database.name` to that',
    );
  noteOtherDatabases(context);
  const { innodb_buffer_pool_size: pool, port, time_zone: zone, ...settings } = settingsOf(context);
  const bytes = Number(settingNumber(pool ?? ''));
  const initialData = translateInitialData(context);
  const [main = '', ...others] = context.databases.managed.keys();
  const additional = others.map(
    (name) =>
      [name, defined({ migrations: migrations.get(name), initialData: initialData.get(name) })] as const,
  );
  return {
    topology: 'single',
    ...defined({
      name: nameOf(context),
      memory: pool && `${Math.ceil(bytes / 1024 ** 2)}Mi`,
      settings: unlessEmpty({ ...defined({ time_zone: translateTimeZone(context, zone) }), ...settings }),
      hostNames: [...new Set(service.hosts)],
      hostPort: port === undefined || port === '3306' ? undefined : Number(port),
      logins: unlessEmpty(translateLogins(context)),
      initialData: initialData.get(main),
      additional: unlessEmpty(Object.fromEntries(additional)),
    }),
  };
}

function nameOf({ databases: { main = '' } }: ServiceContext): string | undefined {
  return /^$|^\//.test(main) || hasPlaceholder(main) ? undefined : main;
}

function noteOtherDatabases({ databases: { managed, refused, reachedBy }, note }: ServiceContext): void {
  for (const name of refused)
    note(
      '',
      `the database ${name} is left out; \`database.additional\` takes up to 30 distinct names of at most 40 letters, digits, _ and - that begin with a letter`,
    );
  const reached = new Set([...reachedBy.values()].flat());
  for (const name of [...managed.keys()].slice(1).filter((one) => !reached.has(one)))
    note('', `no service is seen to use the database ${name}; add it to the \`databases\` of those that do`);
}

/** The command line overrides the option files, which override the variables. */
function settingsOf({ service, note }: ServiceContext): Record<string, string> {
  const { MYSQL_TCP_PORT: port } = service.variables;
  return Object.fromEntries([
    ...(port === undefined ? [] : [['port', port] as const]),
    ...service.files
      .filter(isOptionFile)
      .flatMap(({ key, text = '' }) => toSettings(fileOptions(text), key, note)),
    ...toSettings(commandOptions(service.source.command ?? [], note), 'command', note),
  ]);
}

function isOptionFile({ path }: { readonly path: string }): boolean {
  return path.endsWith('.cnf');
}

function noteLeftOut(service: KeptService, note: Note): void {
  const { source, files } = service;
  const scripts = sqlScriptsOf(service);
  if (source.ports !== undefined)
    note('ports', 'left out; reach the database with `holdfast database url` or `holdfast database tunnel`');
  noteOtherKeys(
    source,
    [...REPLACED_KEYS, 'environment', 'env_file', 'command', 'volumes', 'ports'],
    '',
    note,
  );
  for (const name of Object.keys(source.environment ?? {}).filter((key) => !ACCOUNT_VARIABLE.test(key)))
    note(`environment.${name}`, 'left out');
  for (const { key, path } of files.filter(
    (one) =>
      one.key !== 'secrets' && !isOptionFile(one) && !scripts.includes(one) && !ZONE_FILE.test(one.path),
  ))
    note(
      key,
      `${path} is left out${path.endsWith('.sh') ? '; put its SQL into a file of `database.initialData`' : ''}`,
    );
  const others = (source.volumes ?? []).filter(
    ({ target }) =>
      !/^\/(var\/lib\/mysql|bitnami(\/\w+)*)\/?$/.test(target) &&
      !ZONE_FILE.test(target) &&
      !files.some(({ path }) => path.startsWith(target)),
  );
  for (const { target } of others)
    note(
      'volumes',
      `${target} is left out; use \`database.initialData\` for SQL files, and \`database.settings\` for options`,
    );
}

function commandOptions(command: readonly string[], note: Note): Option[] {
  return command.flatMap((word, index): Option[] => {
    const [, name, value] = /^--([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    const next = command[index + 1] ?? '--';
    if (name !== undefined) return [[name, value ?? (/^-(?!\d)/.test(next) ? undefined : next)]];
    const isValue = /^--[\w-]+$/.test(String(command[index - 1])) && !/^-(?!\d)/.test(word);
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
  // MariaDB reads only the first letter of a size's unit.
  if (value !== undefined)
    return [
      OTHER_NAMES.get(name) ?? name,
      value.replace(/^(["'])(.*)\1$/, '$2').replace(/^(\d+[KMGT])i?B$/i, '$1'),
    ];
  const plain = name.replace(/^(skip|disable|enable)_/, '');
  return SWITCHES.test(plain) ? [plain, /^(skip|disable)_/.test(name) ? 'OFF' : 'ON'] : [name, undefined];
}
