/** Translates the MariaDB or MySQL service into `database`. Pure. */
import { defined } from '../../../base/defined.ts';
import { unlessEmpty } from '../../to-service.ts';
import { hasPlaceholder, isSecretName } from './interpolate.ts';
import { noteOtherKeys, type Keys, type Note, type Peer } from './translation.ts';

/** Holdfast has its own accounts, health checks and process for the server. */
const REPLACED_KEYS: readonly string[] = [
  'image',
  'restart',
  'healthcheck',
  'expose',
  'container_name',
  'hostname',
  'secrets',
];
const ACCOUNT_VARIABLE = /^(MYSQL|MARIADB)_(DATABASE|USER|\w*PASSWORD\w*|ROOT_HOST|AUTO_UPGRADE)(_FILE)?$/;

/** Options that only MySQL has, or that are not system variables. */
const NOT_SETTINGS =
  /^(default_authentication_plugin|mysql_native_password|innodb_file_format|innodb_large_prefix|user)$/;

export function translateDatabase({ source, variables }: Peer, note: Note): Keys {
  note(
    '',
    'became `database`, an empty MariaDB with generated accounts; load a dump with `holdfast database import`',
  );
  noteLeftOut(source, note);
  const name = variables['MARIADB_DATABASE'] ?? variables['MYSQL_DATABASE'];
  return {
    topology: 'single',
    ...defined({
      name: name === undefined || hasPlaceholder(name) ? undefined : name,
      settings: unlessEmpty(toSettings(source.command ?? [], note)),
    }),
  };
}

function noteLeftOut(source: Peer['source'], note: Note): void {
  noteOtherKeys(source, [...REPLACED_KEYS, 'environment', 'env_file', 'command', 'volumes'], '', note);
  for (const name of Object.keys(source.environment ?? {}))
    if (!ACCOUNT_VARIABLE.test(name)) note(`environment.${name}`, 'left out');
  for (const { target } of source.volumes ?? [])
    if (!/^\/(var\/lib\/mysql|bitnami\/\w+)\/?$/.test(target))
      note(
        'volumes',
        `${target} is left out; use \`migrations\` for SQL files, and \`database.settings\` for options`,
      );
}

function toSettings(command: readonly string[], note: Note): Keys {
  const options = command.filter((word) => !/^(mysqld|mariadbd)$/.test(word));
  const entries = options.flatMap((word): [string, string][] => {
    const [, option = '', value] = /^--([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    const name = option.replaceAll('-', '_');
    const isSetting = value !== undefined && !NOT_SETTINGS.test(name) && !isSecretName(name);
    if (isSetting && !hasPlaceholder(value) && !value.includes('_0900_')) return [[name, value]];
    note(
      'command',
      `${option === '' ? 'an argument' : `--${option}`} is left out; see \`database.settings\``,
    );
    return [];
  });
  return Object.fromEntries(entries);
}
