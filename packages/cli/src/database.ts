/** `holdfast database status`, `url`, `tunnel`, `switchover` and `rotate`. */
import { once } from 'node:events';
import { EXIT_FAILED } from '@holdfast/base';
import { connect, targetFlags, type UrlRequest } from '@holdfast/client';
import {
  acceptData,
  databaseHealth,
  replicationState,
  withAlignedPositions,
} from '@holdfast/client/database';
import { rotateLogin, rotatePasswords } from './operations/database/rotate-passwords.ts';
import type { TunnelRequest } from './operations/database/tunnel.ts';
import { switchoverOperation } from '@holdfast/client/operations';
import type { AppStatus, MemberStatus } from '@holdfast/engine/status';
import { comparisonLines, isDiffering, needsOperator } from '@holdfast/mariadb-ha/status';
import { change } from './change.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';

export type UrlOptions = CommonOptions & UrlRequest;

export type TunnelOptions = CommonOptions & TunnelRequest;
export type RotateOptions = CommonOptions & Pick<UrlRequest, 'login'>;

export interface SwitchoverOptions extends CommonOptions {
  readonly to?: string;
}

/** @returns 0 when a failover would be quick and lose nothing if the primary failed now, and no server is known to differ */
export async function databaseStatus(options: CommonOptions, context: CommandContext): Promise<number> {
  const client = await connect(targetOf(options, context));
  const { database, lease, failover } = await databaseHealth(client, context.interrupted);
  const { sentence, isSafe, failoverSeconds } = failover;
  if (options.json === true) {
    const standby = lease && { standby: lease.standby?.id ?? null };
    printJson(context, { ...database, ...standby, isSafe, failoverSeconds, outlook: sentence });
  } else {
    const comparison = database.comparison ? comparisonLines(database.comparison, targetFlags(options)) : [];
    for (const line of [
      ...withAlignedPositions(database.members ?? []).map(memberLine),
      ...comparison,
      sentence,
    ])
      print(context, line);
  }
  return isSafe && !isDiffering(database.comparison) ? 0 : EXIT_FAILED;
}

function memberLine(member: MemberStatus): string {
  const { id, role, state, address = '', problem, warnings = [] } = member;
  const line =
    `${id.padEnd(12)} ${role.padEnd(8)} ${state.padEnd(9)} ${address} ${replicationState(member)}`.trimEnd();
  // Why the members are blocked is printed once for all of them, in the last line.
  const notes = [
    ...(problem === undefined || needsOperator(problem) ? [] : [problem]),
    ...warnings.map((text) => `warning: ${text}`),
  ];
  return [line, ...notes].join('\n  ');
}

/** Prints the database's URL. With `--login` it includes the user and password. */
export async function databaseUrl(options: UrlOptions, context: CommandContext): Promise<number> {
  const database = await (await connect(targetOf(options, context))).database();
  const url = (await database.url(options)).replace('//@', '//');
  if (options.json === true) printJson(context, { url });
  else print(context, url);
  return 0;
}

/** Prints a URL on 127.0.0.1 that leads to the database, and keeps it working until the command is interrupted. */
export async function databaseTunnel(options: TunnelOptions, context: CommandContext): Promise<number> {
  const { openTunnel } = await import('./lazy/tunnel.ts');
  await using tunnel = await openTunnel(targetOf(options, context), options);
  if (options.json === true) printJson(context, { url: tunnel.url });
  else print(context, tunnel.url);
  print(
    context,
    `Forwarding to ${options.read === true ? 'a replica, or else the primary,' : 'the primary'} until Ctrl-C.`,
    'stderr',
  );
  if (!context.interrupted.aborted) await once(context.interrupted, 'abort');
  return 0;
}

export async function switchover(options: SwitchoverOptions, context: CommandContext): Promise<number> {
  const { to, json } = options;
  const target = targetOf(options, context);
  const client = await connect(target);
  if (to !== undefined && (await acceptData(client, to, target))) {
    if (json === true) printJson(context, { primary: to });
    else print(context, `${to} continues with its data as it is, and gets the migrations that it lacks.`);
    return 0;
  }
  const { primary, epoch, formerPrimary, wasChoice } = await switchoverOperation(to).run(client, target);
  if (json === true) printJson(context, { primary, epoch });
  else if (wasChoice)
    print(
      context,
      `${primary} is the primary now. The others clone it, and keep their former data as data.replaced.`,
    );
  else print(context, `${primary} is the primary now, in place of ${formerPrimary ?? 'nobody'}.`);
  return 0;
}

/** @returns 1 when a service could not be restarted, in which case the old passwords stay valid */
export async function rotate(options: RotateOptions, context: CommandContext): Promise<number> {
  const target = targetOf(options, context);
  const client = await connect(target);
  const { login } = options;
  if (login !== undefined) {
    await rotateLogin(client, login);
    const next = `holdfast database url --login ${login}${targetFlags(options)}`;
    if (options.json === true) printJson(context, { rotated: true, login });
    else print(context, `${login} has a new password, and its connections are closed. To see it: ${next}`);
    return 0;
  }
  const restart = async (services: readonly string[]): Promise<boolean> => {
    const send = async (): Promise<AppStatus | undefined> => {
      let status = await client.status();
      for (const service of services) status = await client.restart(service);
      return status;
    };
    return (await change({ ...options, json: false, wait: true }, context, { client, send })) === 0;
  };
  if (!(await rotatePasswords(client, restart, target))) {
    print(
      context,
      'The old passwords stay valid. Run the command again to resume: holdfast database rotate',
      'stderr',
    );
    return EXIT_FAILED;
  }
  if (options.json === true) printJson(context, { rotated: true });
  else print(context, 'The database has new passwords, and the old ones are revoked.');
  return 0;
}
