/** Translates a container that only runs Flyway into `migrations`, because Holdfast's migrator reads the same files. Pure. */
import { posix } from 'node:path';
import { listed } from '@holdfast/base/text';
import { pointsAt } from './database-use.ts';
import { commonFolder } from './flyway-files.ts';
import type { Flyway, FlywayFile } from './flyway-settings.ts';
import { below, sourcesIn } from './source-files.ts';
import type { Keys, ServiceContext } from './translation.ts';

const MIGRATION = /(^|\/)(V\d[\d._]*|R)__[^/]+\.sql$/;

/** These say where to connect and what to print, or are checked one by one. */
const TRANSLATED =
  /^(url|user|password|driver|connectretries\w*|locations|configfiles|workingdirectory|schemas|defaultschema|createschemas|edition|environment|color|outputtype|skipcheckforupdate|clean(disabled|onvalidationerror)|validatemigrationnaming|failonmissinglocations|baseline\w+|placeholder\w+)$/;

/** Flyway's defaults, which are also what Holdfast does. */
const DEFAULTS: Readonly<Record<string, string>> = {
  outoforder: 'false',
  validateonmigrate: 'true',
  encoding: 'utf-8',
  target: 'latest',
  table: 'flyway_schema_history',
  sqlmigrationprefix: 'v',
  repeatablesqlmigrationprefix: 'r',
  sqlmigrationseparator: '__',
  sqlmigrationsuffixes: '.sql',
};

const CONSEQUENCES: Readonly<Record<string, string>> = {
  target: 'Holdfast applies every file, so move the later ones out of the folder',
  outoforder: 'Holdfast applies files only in the order of their versions',
  encoding: 'the files must be UTF-8',
  table: 'give that name to `holdfast migrate take-over --table`',
};

/**
 * Returns `migrations`, or notes why there are none.
 * @param key their place in `holdfast.yaml`
 */
export function translateFlyway(flyway: Flyway, key: string, context: ServiceContext): Keys | undefined {
  const migrations = flyway.files.filter(({ file }) => MIGRATION.test(file));
  const folder = commonFolder(migrations.map(({ file }) => posix.dirname(file)));
  const reason = whyNotRun(flyway, context) ?? whyNoFolder(flyway, migrations, folder, context);
  if (reason !== undefined) {
    context.note('', `left out, because ${reason}; no tables are created until you set \`${key}\``);
    return undefined;
  }
  const path = folder.startsWith('.') ? folder : `./${folder}`;
  const option = key === 'migrations' ? '' : ` --database ${flyway.databases[0]}`;
  context.note(
    '',
    `became \`${key}\`, so Holdfast applies ${path} before the services of each release start; after importing data that Flyway has migrated, run \`holdfast migrate take-over${option}\``,
  );
  noteSettings(flyway, context);
  noteFiles(flyway, folder, context);
  notePlaceholders(flyway, migrations, folder, context);
  return { path };
}

function whyNotRun(
  { commands, url, databases }: Flyway,
  { database, service }: ServiceContext,
): string | undefined {
  if (!commands.includes('migrate')) return "its command does not show Flyway's `migrate`";
  const isLocal = service.source['network_mode'] !== undefined && /\/\/(localhost|127\.0\.0\.1)\b/.test(url);
  if (database === undefined || !(isLocal || pointsAt(url, database)))
    return "Flyway's URL is not known to lead to the server that became `database`";
  return databases.length > 1
    ? 'Flyway migrates several databases, and a folder of migrations belongs to one'
    : undefined;
}

function whyNoFolder(
  { locations, files }: Flyway,
  migrations: readonly FlywayFile[],
  folder: string,
  { facts }: ServiceContext,
): string | undefined {
  if (migrations.length === 0) return `the project has no file such as V1__name.sql for ${listed(locations)}`;
  const [extra] = sourcesIn(facts.flywayFiles, folder).filter(
    ([path]) => path.endsWith('.sql') && files.every(({ file }) => file !== path),
  );
  return extra && `Holdfast reads one folder, and ${folder} also has ${extra[0]}, which Flyway did not read`;
}

function noteSettings({ settings, commands, runsMore, locations }: Flyway, { note }: ServiceContext): void {
  for (const [key, { name, value }] of settings)
    if (!TRANSLATED.test(key) && DEFAULTS[key] !== value.toLowerCase())
      note('', `Flyway's ${name} is left out; ${CONSEQUENCES[key] ?? 'Holdfast has no such option'}`);
  if (settings.get('baselineonmigrate')?.value === 'true' || commands.includes('baseline'))
    note(
      '',
      `Flyway's baseline is left out: Holdfast runs every file, also after \`database.initialData\`. If that data has the first versions, remove the key, import the data, and run \`holdfast migrate baseline\``,
    );
  for (const command of commands.filter((one) => !/^(migrate|info|validate|baseline)$/.test(one)))
    note('command', `Flyway's ${command} is not run`);
  if (runsMore) note('command', 'what it runs besides Flyway is left out');
  for (const location of locations.filter((one) => /^(?!filesystem:)\w+:/.test(one)))
    note('', `the migrations in ${location} are left out`);
}

function noteFiles({ files }: Flyway, folder: string, { note }: ServiceContext): void {
  const refused = files.filter(
    ({ file }) => /\.sql$|(^|\/)(V\d[\d_]*|R)__.*\.(java|kt)$/.test(file) && !MIGRATION.test(file),
  );
  for (const { file } of refused)
    note(
      '',
      `${file} is no versioned or repeatable SQL file, so Holdfast does not run it${below(folder, file) === undefined ? '' : '; move it out of the folder'}`,
    );
  const statement =
    /^\s*(USE\s|(CREATE|DROP)\s+(DATABASE|SCHEMA)\b|COMMIT\b|START\s+TRANSACTION|LOCK\s+TABLES|SET\s+autocommit)/im;
  const rejected = files.filter(({ file, text }) => MIGRATION.test(file) && statement.test(text));
  if (rejected.length > 0)
    note(
      '',
      `Holdfast rejects statements that choose a database, end a transaction or lock tables; remove them from ${listed(rejected.map(({ file }) => file))}`,
    );
}

/** The values may be secrets, so the note has only the names. */
function notePlaceholders(
  { settings }: Flyway,
  migrations: readonly FlywayFile[],
  folder: string,
  { facts, note }: ServiceContext,
): void {
  const conf = posix.join(folder, 'flyway.conf');
  const own = facts.flywayFiles.get(conf) ?? '';
  const valueIn = (name: string): string | undefined =>
    new RegExp(String.raw`^\s*flyway\.${RegExp.escape(name)}\s*=(.*)`, 'm').exec(own)?.[1]?.trim();
  const valueOf = (name: string): string | undefined =>
    settings.get(name.toLowerCase().replaceAll(/[._]/g, ''))?.value;
  const [prefix, suffix] = [valueOf('placeholderPrefix') ?? '${', valueOf('placeholderSuffix') ?? '}'].map(
    (text) => RegExp.escape(text),
  );
  const pattern = new RegExp(String.raw`${prefix}([\w.:-]+?)${suffix}`, 'g');
  const used = new Set(
    migrations.flatMap(({ text }) => [...text.matchAll(pattern)].map(([, name]) => `placeholders.${name}`)),
  );
  const isOff = valueOf('placeholderReplacement') === 'false';
  const missing = [
    ...['placeholderPrefix', 'placeholderSuffix'].filter((name) => valueOf(name) !== valueIn(name)),
    ...(isOff ? ['placeholderReplacement'] : [...used]).filter(
      (name) => valueIn(name) === undefined || valueIn(name) !== (valueOf(name) ?? valueIn(name)),
    ),
  ];
  if (used.size > 0 && missing.length > 0)
    note(
      '',
      `Holdfast takes placeholders only from ${conf}; set ${missing.map((name) => `flyway.${name}`).join(', ')} there`,
    );
}
