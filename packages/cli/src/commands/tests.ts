/** Defines the commands that test a running application. */
import { InvalidArgumentError, Option } from 'commander';
import { MOST_USERS } from '@holdfast/drills/capacity';
import type { CapacityOptions } from '../capacity.ts';
import type { AddCommand } from '../command.ts';
import type { DrillOptions } from '../drill.ts';
import type { SessionCheckOptions } from '../session-check.ts';
import type { SmokeOptions } from '../smoke.ts';
import { onCluster } from './define.ts';
import { withoutCluster } from './without-cluster.ts';

const YES = 'also run on an installation without `testing: true`';
const MOST_RATE = 9_999;

export function addTests(add: AddCommand): void {
  onCluster(
    add<SmokeOptions>('smoke', "send the file's smoke test requests and check the responses", async (c, o) =>
      (await import('../smoke.ts')).smoke(o, c),
    ),
  )
    .option('--url <url>', "the application's URL (default: that of its router)")
    .option('--timeout <time>', 'how long to retry while there is no response', '30s');
  onCluster(
    add<CapacityOptions>(
      'capacity',
      'measure how many users can be served, and name the bottleneck',
      async (c, o) => (await import('../capacity.ts')).capacity(o, c),
      { examples: ['capacity --for 4m', 'capacity --scenario visit.har'] },
    ),
  )
    .option(
      '--scenario <file>',
      'what users do: YAML, a .har or an access .log (default: capacity.yaml next to holdfast.yaml, or a GET of each route)',
    )
    .addOption(recordedHost())
    .option(
      '--users <number>',
      "the maximum number of virtual users (default: the scenario's users.count)",
      countUpTo(MOST_USERS),
    )
    .option('--for <time>', 'the approximate duration', '4m')
    .option('--yes', YES)
    .addOption(new Option('--load', 'generate load for the parent process').hideHelp());
  onCluster(
    add<DrillOptions>(
      'drill',
      'inject a fault under load, and check that nothing is lost',
      async (c, o, [name]) => (await import('../drill.ts')).drill(name, o, c),
      { examples: ['drill --list', 'drill kill-instance'] },
    ),
  )
    .argument('[name]', 'the drill to run, or all')
    .option('--list', 'describe each drill and what users may notice')
    .option('--scenario <file>', 'what users do (default: as for capacity)')
    .addOption(recordedHost())
    .option('--calm <time>', 'how long the load runs before the fault and after the recovery', '5s')
    .option(
      '--rate <requests>',
      'the requests per second of all virtual users together (default: 100)',
      countUpTo(MOST_RATE),
    )
    .option('--yes', YES)
    .option('--clean-up', 'with divergence: only remove what an earlier run has left')
    .addOption(new Option('--release-node <name>', 'undo the drain of a node').hideHelp())
    .addOption(new Option('--take-back <service=image>', 'undo a bad release').hideHelp());
}

export function addSession(add: AddCommand): void {
  withoutCluster(
    add<SessionCheckOptions>(
      'check',
      'check one instance, in any language, against the rules of docs/internals/session-handoff-protocol.md',
      async (c, o, [url = '']) => (await import('../session-check.ts')).sessionCheck(url, o, c),
    ),
    "it replaces the instance's owner table, which would disturb a deployed one. Start an instance on this machine, and name its handoff port",
  )
    .argument(
      '<url>',
      'its handoff port, such as http://127.0.0.1:7071; it must not have received an owner table yet',
    )
    .option('--token-file <file>', "the instance's token (default: HOLDFAST_SESSION_TOKEN_FILE)")
    .option('--users <url>', 'the URL at which it serves users, which enables more rules')
    .option('--write <request>', "a user request that changes the session, such as 'POST /notes'")
    .option('--key <source>', 'where the routing key is, as in HOLDFAST_SESSION_KEY', 'header:x-user')
    .option('--value <json>', 'a session value in the form that the service stores', '{"check":true}')
    .option('--listen <host>', 'an address of this machine that the instance can reach', '127.0.0.1');
}

function recordedHost(): Option {
  return new Option(
    '--recorded-host <host>',
    'replay the recorded requests to this host; can be repeated (default: the main host and its API)',
  ).argParser((host, others: string[] | undefined) => [...(others ?? []), host]);
}

function countUpTo(most: number): (text: string) => number {
  return (text) => {
    if (/^[1-9]\d*$/.test(text) && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`a whole number from 1 to ${most} is expected`);
  };
}
