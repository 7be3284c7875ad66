/** Defines the commands that inspect and change a running application on either platform. */
import { InvalidArgumentError } from 'commander';
import type { ChangeOptions } from '../change.ts';
import type { AddCommand } from '../command.ts';
import type { DashboardOptions } from '../dashboard.ts';
import type { ExplainOptions } from '../explain.ts';
import type { LogsOptions } from '../logs.ts';
import type { MetricsOptions } from '../metrics.ts';
import type { OpenOptions } from '../open.ts';
import type { PromoteOptions } from '../rollout.ts';
import type { RunCommandOptions } from '../run.ts';
import type { StatusOptions } from '../status.ts';
import { NO_WAIT, onCluster, RECREATE } from './define.ts';

export function addOperate(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) => onCluster(addCommand(...definition));
  add<StatusOptions>(
    'status',
    'show the health of every component',
    async (c, o) => (await import('../status.ts')).status(o, c),
    { examples: ['status --watch', 'status --context production --json'] },
  ).option('-w, --watch', 'keep refreshing');
  add<LogsOptions>(
    'logs',
    'show the logs of the application, a service or an instance',
    async (c, o, [about]) => (await import('../logs.ts')).logs(about, o, c),
    { examples: ['logs login --follow', 'logs controller'] },
  )
    .argument('[about]', 'a service, an instance, a job, database, migrations, ledger, router or controller')
    .option('-f, --follow', 'keep printing new lines')
    .option(
      '-n, --lines <number>',
      'how many existing lines of each source to show (default: 100, or 10000 for migrations)',
      count,
    );
  add<ChangeOptions>(
    'scale',
    'change the number of instances',
    async (c, o, counts) => (await import('../change.ts')).scale(counts, o, c),
    { examples: ['scale login=3 community=4'] },
  )
    .argument('<service=number...>', 'such as login=3')
    .option('--no-wait', NO_WAIT);
  add<ChangeOptions>(
    'restart',
    'do a rolling restart of a service, without losing a request',
    async (c, o, [service = '']) => (await import('../change.ts')).restart(service, o, c),
    { examples: ['restart login'] },
  )
    .argument('<service>')
    .option('--recreate', RECREATE)
    .option('--no-wait', NO_WAIT);
  add<ExplainOptions>(
    'explain',
    'show which instance a user is routed to, and why',
    async (c, o, [key = '']) => (await import('../explain.ts')).explain(key, o, c),
    { examples: ['explain alice', 'explain alice --if +1'] },
  )
    .argument('<key>', "the user's routing key, such as the value of the header or cookie")
    .option('--service <name>', 'required when more than one service is stateful')
    .option(
      '--if <change>',
      'show what would move if an instance were added (+1) or removed (-login-2); can be repeated',
      (change: string, before: readonly string[] | undefined) => [...(before ?? []), change],
    );
  addAccess(add);
}

function addAccess(add: AddCommand): void {
  add<OpenOptions>(
    'open',
    "print the application's URL; for a cluster, forward a local port to the router until Ctrl-C",
    async (c, o) => (await import('../open.ts')).open(o, c),
    { examples: ['open --context production --port 8080'] },
  ).option('--port <number>', 'with --context: the port on 127.0.0.1 (default: any free one)', port);
  add<MetricsOptions>(
    'metrics',
    "print every component's Prometheus metrics",
    async (c, o) => (await import('../metrics.ts')).metrics(o, c),
    { examples: ['metrics --context production', 'metrics --scrape-config'] },
  ).option('--scrape-config', 'on a machine: open an address for Prometheus, and print its configuration');
  add<DashboardOptions>(
    'dashboard',
    'serve a live page about the application on 127.0.0.1, until Ctrl-C',
    async (c, o) => (await import('../dashboard.ts')).dashboard(o, c),
    { examples: ['dashboard', 'dashboard --context production --actions'] },
  )
    .option('--actions', 'allow the page to scale, restart and switch over')
    .option('--port <number>', 'the port on 127.0.0.1 (default: any free one)', port);
  add<RunCommandOptions>(
    'run',
    "run a command with a service's environment; on a cluster, in a new pod with its image",
    async (c, o, words) => (await import('../run.ts')).runCommand(words, o, c),
    { examples: ['run web -- python manage.py createsuperuser', 'run web --context production -- sh'] },
  )
    .argument('<service>')
    .argument('<command...>', 'the command and its arguments, after --')
    .option('--migrator', 'use the database account that may change the schema');
}

export function port(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text) || Number(text) > 65_535)
    throw new InvalidArgumentError('a port from 1 to 65535 is expected');
  return Number(text);
}

function count(text: string): number {
  if (!/^\d{1,6}$/.test(text)) throw new InvalidArgumentError('a whole number is expected');
  return Number(text);
}

export function addJob(add: AddCommand): void {
  onCluster(
    add(
      'run <name>',
      'run a job now, show its output, and exit with 0 if it succeeds',
      async (c, o, [name = '']) => (await import('../job.ts')).runJob(name, o, c),
      { examples: ['job run report', 'job run report --context production'] },
    ),
  );
}

export function addRollout(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) =>
    onCluster(addCommand(...definition)).argument('[service]', 'by default every service with a canary');
  add(
    'status',
    'show the step of each canary, and the figures of both versions',
    async (c, o, [service]) => (await import('../rollout.ts')).rolloutStatus(service, o, c),
    { examples: ['rollout status --context production'] },
  );
  add<PromoteOptions>(
    'promote',
    'end the current step of a canary now',
    async (c, o, [service]) =>
      (await import('../rollout.ts')).steer(o.all === true ? 'promote-all' : 'promote', service, o, c),
    { examples: ['rollout promote web', 'rollout promote --all'] },
  ).option('--all', 'skip the remaining steps too');
  add(
    'abort',
    'send all users back to the old version',
    async (c, o, [service]) => (await import('../rollout.ts')).steer('abort', service, o, c),
    { examples: ['rollout abort --context production'] },
  );
}
