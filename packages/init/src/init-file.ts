/**
 * Generates the first `holdfast.yaml` for a folder. The result is valid as it is, and also with every example enabled.
 * A `#` directly before a key marks an example, and `# ` marks a comment. No example contains a secret.
 */
import { toYaml } from '@holdfast/base/yaml';
import { databaseUrlFor } from './database-url.ts';
import { recognise, toLabel, type AppGuess } from './recognise.ts';
import type { FolderFacts, ServiceGuess } from './folder-facts.ts';

/** Returns the text of a commented `holdfast.yaml` that `parseApp` accepts. */
export function initFile(facts: FolderFacts): string {
  const guess = recognise(facts);
  const blocks = [
    HEADER + nameLine(guess),
    services(guess, facts),
    routes(guess),
    database(guess),
    migrations(guess),
    backup(guess),
    ROUTER,
  ];
  return `${blocks.join('\n\n')}\n`;
}

/** Stands in for a start command that nothing reveals. A service needs one to be valid. */
export const NO_COMMAND = 'echo Put the start command into holdfast.yaml; exit 1';

const HEADER = `# \`holdfast up\` starts this application on this machine.
# Lines with a # directly before a key are examples: remove the # to use them.
`;

const ROUTER = `# The address that users connect to. Port 0 picks a free one.
#router:
#  host: 127.0.0.1
#  port: 8080

# The size limit of each process's log.
#logs: { size: 10Mi }`;

function nameLine(guess: AppGuess): string {
  return `name: ${scalar(guess.name)}`;
}

function services(guess: AppGuess, facts: FolderFacts): string {
  const [first, ...others] = guess.services;
  const rest = others.map((other) => service(other) + build(other, facts) + urlLines(facts));
  return ['services:', firstService(first, facts), ...rest].join('\n');
}

/** A Dockerfile in the service's own subfolder takes precedence over one in the root. */
function build({ name }: ServiceGuess, { subfolders, files }: FolderFacts): string {
  const own = subfolders.filter(({ path }) => toLabel(path.split('/').at(-1) ?? '') === name);
  const folder = [...own.map(({ path, files }) => ({ path: `./${path}`, files })), { path: '.', files }].find(
    ({ files }) => files.includes('Dockerfile') || files.includes('Containerfile'),
  );
  if (folder === undefined) return '';
  return `
    # For Kubernetes, \`holdfast deploy\` builds this image. It must listen on PORT, and needs \`user\` unless it has a numeric USER.
    build: { context: ${scalar(folder.path)} }
    #user: 10001`;
}

function firstService(guess: ServiceGuess, facts: FolderFacts): string {
  const health =
    guess.ready === undefined
      ? `
    # The paths of the readiness and liveness probes, which must return 2xx.
    #health: { ready: /ready, live: /live, start: 30s }`
      : `
    # The path of the readiness probe, which must return 2xx.
    health: { ready: ${scalar(guess.ready)} }`;
  return `${service(guess)}${build(guess, facts)}${health}${urlLines(facts) || '\n    #env:'}
    #  LOG_LEVEL: { value: info }
    #  # Keep secrets out of this file: this one is generated at the first start ...
    #  TOKEN_KEY: { generate: 32 }
    #  # ... and on a machine this one comes from the shell that runs \`holdfast up\`.
    #  MAIL_PASSWORD: { from: MAIL_PASSWORD }${guess.runsOnce ? '' : SEVERAL_INSTANCES}`;
}

function urlLines(facts: FolderFacts): string {
  const template = databaseUrlFor(facts);
  if (template === undefined) return '';
  return `
    env:
      # The form that this project's driver reads.
      DATABASE_URL: { template: '${template}' }`;
}

const SEVERAL_INSTANCES = `
    # Sticky sessions, for a service that keeps sessions in memory. The router gives each user a random cookie.
    #stateful:
    #  key: { cookie: holdfast-user, assign: true }
    #  idle: 15m
    #  drain: 10m
    #instances: { min: 2, max: 10 }`;

const ONE_INSTANCE = `
    # One instance, also during a release, because a second would repeat any scheduled work. If it has none, remove both lines.
    instances: { min: 1, max: 1 }
    strategy: recreate`;

function service(guess: ServiceGuess): string {
  return command(guess) + (guess.runsOnce ? ONE_INSTANCE : '');
}

function command(guess: ServiceGuess): string {
  if (guess.isWorker === true)
    return `  ${scalar(guess.name)}:\n    run: ${scalar(guess.run ?? '')}\n    port: none # a worker, which does not listen`;
  const comment =
    guess.run === undefined
      ? '# Put your start command here. It must listen on HOST:PORT from its environment.'
      : '# Starts one instance, which listens on HOST:PORT from its environment.';
  return `  ${scalar(guess.name)}:\n    ${comment}\n    run: ${scalar(guess.run ?? NO_COMMAND)}`;
}

function routes(guess: AppGuess): string {
  const [front, ...rest] = guess.services;
  const others = rest.filter(({ isWorker }) => isWorker !== true);
  const lines = [...others.map(({ name }) => `  /${name}: ${scalar(name)}`), `  /: ${scalar(front.name)}`];
  const mark = others.length === 0 ? '#' : '';
  return [
    '# Maps path prefixes to services. The longest match wins, and paths are not rewritten.',
    ...['routes:', ...lines].map((line) => mark + line),
  ].join('\n');
}

function database(guess: AppGuess): string {
  const mark = guess.hasDatabase ? '' : '#';
  return `# A MariaDB that Holdfast runs, with its data in .holdfast/; each service gets its URL as DATABASE_URL.
# For a server of your own: { topology: external, url: { from: DATABASE_URL } }
${mark}database:
${mark}  topology: single`;
}

function backup({ name }: AppGuess): string {
  return `# Continuous backups of the database, to a folder outside this one or to s3://BUCKET/PATH. \`holdfast restore\` goes back to any second.
#backup:
#  to: ../${name}-backups
#  # Every Sunday at 05:00 UTC, a restore is compared with the live data.
#  verify: '0 5 * * 0'`;
}

function migrations(guess: AppGuess): string {
  if (guess.migrate !== undefined) {
    const mark = guess.hasDatabase ? '' : '#';
    return `# The migration command, which runs before the services start.
${mark}migrations:
${mark}  run: ${scalar(guess.migrate)}`;
  }
  const mark = guess.migrations === undefined ? '#' : '';
  return `# The folder with V1__name.sql, V2__name.sql, ...: applied once, in order, before the services start.
${mark}migrations:
${mark}  path: ${scalar(guess.migrations ?? './migrations')}`;
}

/** Formats a YAML string: unquoted if that is unambiguous, and otherwise as JSON, which is valid YAML. */
function scalar(text: string): string {
  const isPlain = /^[A-Za-z./][\w ./=@-]*$/.test(text) && toYaml(text) === `${text}\n`;
  return isPlain ? text : JSON.stringify(text);
}
