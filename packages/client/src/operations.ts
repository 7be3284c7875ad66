/**
 * The changes that both the command line and the dashboard offer. Each is one value with its command and its effect, so a button cannot
 * show one and do another.
 */
import type { AppStatus } from '@holdfast/engine/status';
import type { AppClient, Target } from './app-client.ts';
import type { ServiceRollout } from './canaries.ts';
import type { Killed } from './database/activity.ts';
import type { SwitchoverResult } from './database/switchover.ts';
import { platformOf } from './connect.ts';

export interface Operation<Result = unknown> {
  /** The arguments of `holdfast` that run it. */
  readonly command: string;
  run(client: AppClient, target: Target): Promise<Result>;
}

export function scaleOperation(counts: Readonly<Record<string, number>>): Operation<AppStatus | undefined> {
  const words = Object.entries(counts).map(([service, count]) => `${service}=${count}`);
  return { command: `scale ${words.join(' ')}`, run: (client) => client.scale(counts) };
}

/** A user's restart is a release, because on a machine it loads whatever code the folder has now. */
export function restartOperation(service: string, recreates = false): Operation<AppStatus | undefined> {
  return {
    command: `restart ${service}${recreates ? ' --recreate' : ''}`,
    run: (client) => client.restart(service, true, recreates),
  };
}

/** Without a server's name it promotes the standby, and never turns into a forced choice that discards writes. */
export function switchoverOperation(to?: string): Operation<SwitchoverResult> {
  return {
    command: `database switchover${to === undefined ? '' : ` --to ${to}`}`,
    run: async (client, target) =>
      (await import('./database/switchover.ts')).switchPrimary(client, to, target),
  };
}

/** It resolves with the canaries once the controller has acted. Without a service it steers all of them. */
export function canaryOperation(
  action: 'promote' | 'promote-all' | 'abort',
  service: string | undefined,
): Operation<ServiceRollout[]> {
  const words = [
    'rollout',
    action === 'abort' ? 'abort' : 'promote',
    service,
    action === 'promote-all' ? '--all' : undefined,
  ];
  return {
    command: words.filter((word) => word !== undefined).join(' '),
    run: async (client, { interrupted }) =>
      (await import('./canaries.ts')).steerCanaries(client, { action, service }, interrupted),
  };
}

/** It needs no client, because on a machine it works without the controller. */
export function killOperation(id: string): {
  readonly command: string;
  run(client: unknown, target: Target): Promise<Killed>;
} {
  return {
    command: `database kill ${id}`,
    async run(_, target) {
      const { killConnection } = await import('./database/activity.ts');
      return killConnection(await platformOf(target).activity(target), id);
    },
  };
}
