/**
 * Finds the files in a migrations folder that Holdfast would not apply, although they are or may be migrations. Ignoring them
 * would start the application without its tables. Pure.
 */
import { basename } from 'node:path/posix';
import { listed } from '@holdfast/base/text';

/** The first match counts. A pattern sees a file's path in the folder. */
const TOOLS: readonly (readonly [tool: string, file: RegExp, command: string])[] = [
  ['Prisma', /^migration_lock\.toml$|^\d+_[^/]*\/migration\.sql$/, 'npx prisma migrate deploy'],
  ['Drizzle', /^meta\/_journal\.json$/, 'npx drizzle-kit migrate'],
  ['Diesel', /^\d[^/]*\/up\.sql$/, 'diesel migration run'],
  ['Laravel', /(^|\/)\d{4}_\d\d_\d\d_\d{6}_[^/]+\.php$/, 'DB_URL=$DATABASE_URL php artisan migrate --force'],
  ['Doctrine', /(^|\/)Version\d+[^/]*\.php$/, 'php bin/console doctrine:migrations:migrate --no-interaction'],
  ['Yii', /(^|\/)m\d{6}_\d{6}_[^/]+\.php$/, 'php yii migrate --interactive=0'],
  ['Phinx', /(^|\/)\d{14}_[^/]+\.php$/, 'vendor/bin/phinx migrate'],
  ['Rails', /(^|\/)\d{14}_[^/]+\.rb$/, 'bin/rails db:migrate'],
  ['Alembic', /^script\.py\.mako$|^versions\/[^/]+\.py$|^[\da-f]{12}_[^/]*\.py$/, 'alembic upgrade head'],
  ['Django', /(^|\/)\d{4}_[^/]+\.py$/, 'python3 manage.py migrate'],
  ['TypeORM', /(^|\/)\d{13}-[^/]+\.[cm]?[jt]s$/, 'npx typeorm migration:run -d DATA_SOURCE'],
  ['Sequelize', /(^|\/)\d{14}-[^/]+\.[cm]?[jt]s$/, 'npx sequelize-cli db:migrate'],
  ['Knex', /(^|\/)\d{14}_[^/]+\.[cm]?[jt]s$/, 'npx knex migrate:latest'],
  ['MikroORM', /(^|\/)Migration\d{14}[^/]*\.[cm]?[jt]s$/, 'npx mikro-orm migration:up'],
  ['Entity Framework', /ModelSnapshot\.cs$|(^|\/)\d{14}_[^/]+\.cs$/, 'dotnet ef database update'],
  ['Ecto', /(^|\/)\d{14}_[^/]+\.exs$/, 'mix ecto.migrate'],
  ['Liquibase', /changelog[^/]*\.(xml|ya?ml|json)$|^(db\.)?changelog[^/]*\.sql$/i, 'liquibase update'],
  ['Flyway', /(^|\/)(V\d[\d_]*|R)__[^/]+\.(java|kt|class|groovy)$/, 'flyway migrate'],
];

/** Documentation, pictures, lint's recording, and what editors, merges and operating systems leave behind. */
const HARMLESS =
  /^(readme|license|licence|notice|codeowners|owners|recording\.jsonl$|thumbs\.db$|desktop\.ini$)|(?<!\.sql)\.(md|txt|rst|adoc|html|pdf|png|jpe?g|gif|svg)$|\.(bak|orig|rej|swp|gitkeep|keep)$|~$/i;

/** The starts of names that put files in order. */
const NUMBERED = /^(\d|[VU]\d|R__|(version|migration|m)_?\d)/i;

/**
 * Returns why the folder cannot be applied, or undefined if Holdfast reads all its migrations.
 * @param read the paths of the files that Holdfast reads
 * @param others the paths of all other visible files
 */
export function unreadProblem(read: readonly string[], others: readonly string[]): string | undefined {
  const unread = others.filter((path) => !HARMLESS.test(basename(path)));
  for (const [tool, pattern, command] of TOOLS) {
    const example = [...unread, ...read].find((path) => pattern.test(path));
    if (example !== undefined)
      return `${example} looks like a file of ${tool}, which Holdfast does not read. ${advice(command)}`;
  }
  // Beside real migrations, a file without a number is a helper, such as a Dockerfile or a checksum list.
  const hasMigrations = read.some((path) => /\.sql$/i.test(path));
  const suspects = unread.filter((path) => !hasMigrations || NUMBERED.test(basename(path)));
  if (suspects.length === 0) return undefined;
  return `Holdfast reads only .sql files, and would skip ${listed(suspects.slice(0, 3))}. Move out what is no migration. ${advice('COMMAND')}`;
}

function advice(command: string): string {
  return `To have your own tool apply them, replace \`migrations.path\` in holdfast.yaml:\n  migrations: { run: '${command}' }`;
}
