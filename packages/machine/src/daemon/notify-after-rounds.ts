/** Gives the notifier the controller's status after its reconciliations, if the file has `notify`. */
import { randomUUID } from 'node:crypto';
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import type { NotifyTest } from '@holdfast/engine/status';
import type { LocalSetup } from '../client/local-setup.ts';
import type { Controller } from '../controller/controller.ts';
import type { MachinePlatform } from '../platform/machine-platform.ts';
import type { MachineResolvedApp } from '../platform/resolve-app.ts';
import type { MachineNotifications } from './notifications.ts';

/** The least time between two statuses, and how long a test may take, in ms. */
const INTERVAL = 1_000;
const TEST_TIMEOUT = 60_000;

/** @returns the function that sends a test message */
export function notifyAfterRounds(
  controller: Controller<MachineResolvedApp>,
  { platform, setup }: { readonly platform: MachinePlatform; readonly setup: LocalSetup },
  stopping: AbortSignal,
): () => Promise<NotifyTest> {
  let loading: Promise<MachineNotifications> | undefined;
  let observedAt = -Infinity;
  const observe = async (test?: string): Promise<NotifyTest | undefined> => {
    const notifications = await (loading ??= import('./notifications.ts').then((loaded) =>
      loaded.machineNotifications(setup, {
        read: (source, where) => platform.readValue(source, where),
        log: (text, level) => controller.report('notify', level === 'info' ? 'step' : 'problem', text),
        mayAct: () => !stopping.aborted,
      }),
    ));
    const status = controller.status();
    const settings = controller.store.app.notify;
    if (status !== undefined && settings !== undefined) await notifications.observe(status, settings, test);
    controller.notifyStatus = notifications.status();
    return controller.notifyStatus.test;
  };
  controller.afterRound = () => {
    if (controller.store.app.notify === undefined || performance.now() - observedAt < INTERVAL) return;
    observedAt = performance.now();
    observe().catch((error: unknown) => controller.report('notify', 'problem', String(error)));
  };
  return async () => {
    if (controller.store.app.notify === undefined)
      throw new UserError(
        'the running application has no `notify` yet; apply the file: holdfast up --detach',
      );
    const id = randomUUID();
    const attempt = async (): Promise<NotifyTest | false> => {
      const result = await observe(id);
      return result?.id === id && result;
    };
    const result = await pollUntil(attempt, { interval: INTERVAL, timeout: TEST_TIMEOUT, signal: stopping });
    if (result !== undefined) return result;
    throw new OperationError(controller.notifyStatus?.problem ?? 'the test has not ended in time');
  };
}
