/** Guesses how an application is started from the files of well-known frameworks and platforms. Pure. */
import type { FolderFacts, ServiceGuess } from './folder-facts.ts';

export interface FrameworkGuess {
  /** The user-facing service comes first. */
  readonly services: readonly [ServiceGuess, ...ServiceGuess[]];
  /** The framework's migration command. */
  readonly migrate?: string;
}

/** The files whose contents are inspected. None of them holds secrets. */
export const FRAMEWORK_FILES: readonly string[] = [
  'Procfile',
  'requirements.txt',
  'pyproject.toml',
  'Pipfile',
  'Gemfile',
  'composer.json',
  '.env.example',
  'pom.xml',
  'build.gradle',
  'build.gradle.kts',
  'go.mod',
];

const CLIENTS =
  /mysqlclient|pymysql|asyncmy|aiomysql|mysql-connector|mariadb|\bmysql2\b|trilogy|go-sql-driver|driver\/mysql|mysqlconnector|\.mysql"|mysql\.data|DB_CONNECTION=mysql/i;

/** Whether one of the files mentions a MariaDB client library. */
export function namesMariadb({ texts = {} }: FolderFacts): boolean {
  return Object.values(texts).some((text) => CLIENTS.test(text));
}

/** Returns undefined if no framework is recognised. `name` is used for the service if there is only one. */
export function recogniseFramework(facts: FolderFacts, name: string): FrameworkGuess | undefined {
  const known = [django, rails, laravel, spring]
    .map((look) => look(facts))
    .find((found) => found !== undefined);
  return fromProcfile(facts, known) ?? (known && { ...known, services: [{ name, ...known.web }] });
}

interface Framework {
  readonly web: { readonly run: string; readonly ready: string };
  readonly migrate?: string;
}

function django({ files, subfolders, texts = {} }: FolderFacts): Framework | undefined {
  if (!files.includes('manage.py')) return undefined;
  const project = subfolders.find((folder) => folder.files.includes('wsgi.py') && /^\w+$/.test(folder.path));
  const hasGunicorn = Object.values(texts).some((text) => /\bgunicorn\b/i.test(text));
  const run =
    project !== undefined && hasGunicorn
      ? `gunicorn ${project.path}.wsgi --bind $HOST:$PORT`
      : 'python3 manage.py runserver $HOST:$PORT --noreload';
  return { web: { run, ready: '/admin/login/' }, migrate: 'python3 manage.py migrate' };
}

function rails({ files, subfolders, texts = {} }: FolderFacts): Framework | undefined {
  if (!files.includes('config.ru') || !/^\s*gem ["']rails["']/m.test(texts['Gemfile'] ?? ''))
    return undefined;
  const hasScript = subfolders.some((folder) => folder.path === 'bin' && folder.files.includes('rails'));
  const program = hasScript ? 'bin/rails' : 'bundle exec rails';
  return {
    web: { run: `${program} server -b $HOST -p $PORT`, ready: '/up' },
    migrate: `${program} db:migrate`,
  };
}

/** Laravel reads DB_URL. */
function laravel({ files }: FolderFacts): Framework | undefined {
  if (!files.includes('artisan')) return undefined;
  const run = 'DB_URL=$DATABASE_URL php artisan serve --host=$HOST --port=$PORT --no-reload';
  return { web: { run, ready: '/up' }, migrate: 'DB_URL=$DATABASE_URL php artisan migrate --force' };
}

/** Spring Boot needs a JDBC URL, with the user and password in separate variables. */
function spring({ subfolders, texts = {} }: FolderFacts): Framework | undefined {
  const project = texts['pom.xml'];
  if (project === undefined || !project.includes('spring-boot')) return undefined;
  const database = CLIENTS.test(project)
    ? `SPRING_DATASOURCE_URL=jdbc:${project.includes('mysql-connector') ? 'mysql' : 'mariadb'}://$DATABASE_HOST:$DATABASE_PORT/$DATABASE_NAME ` +
      'SPRING_DATASOURCE_USERNAME=$DATABASE_USER SPRING_DATASOURCE_PASSWORD=$DATABASE_PASSWORD '
    : '';
  const isBuilt = subfolders.some(
    ({ path, files }) => path === 'target' && files.some((file) => file.endsWith('.jar')),
  );
  const run = isBuilt
    ? `${database}java -jar target/*.jar --server.address=$HOST --server.port=$PORT`
    : `${database}SERVER_ADDRESS=$HOST SERVER_PORT=$PORT mvn spring-boot:run`;
  return { web: { run, ready: project.includes('actuator') ? '/actuator/health' : '/' } };
}

/**
 * A Procfile has one process per line. `release` runs before each release, and only `web` listens. Nothing shows for certain
 * which worker schedules work, so each gets one instance, as it does from a Procfile runner.
 */
function fromProcfile({ texts = {} }: FolderFacts, known: Framework | undefined): FrameworkGuess | undefined {
  const lines = [...(texts['Procfile'] ?? '').matchAll(/^([A-Za-z][\w-]*):[ \t]*([^\s\0][^\0\r\n]*?)\s*$/gm)];
  const commands = new Map(lines.map(([, type = '', command = '']) => [serviceName(type), command]));
  const web = commands.get('web');
  if (web === undefined) return undefined;
  const migrate = commands.get('release') ?? known?.migrate;
  const workers = [...commands].filter(([type]) => !NO_WORKERS.has(type));
  return {
    services: [
      { name: 'web', run: web, ...(known === undefined ? {} : { ready: known.web.ready }) },
      ...workers.map(([name, run]) => ({ name, run, isWorker: true, runsOnce: true }) as const),
    ],
    ...(migrate === undefined ? {} : { migrate }),
  };
}

function serviceName(type: string): string {
  return type.toLowerCase().replaceAll('_', '-').slice(0, 22).replace(/-+$/, '');
}

/** The Procfile entries that are not workers, and the names that Holdfast reserves. */
const NO_WORKERS: ReadonlySet<string> = new Set([
  'web',
  'release',
  'database',
  'migrator',
  'router',
  'routers',
]);
