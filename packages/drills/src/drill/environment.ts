/** Builds the part of a drill's environment that `AppClient` provides on both platforms. */
import type { AppClient, Target } from '@holdfast/client';
import { readLease, switchPrimary } from '@holdfast/client/database';
import type { App } from '@holdfast/spec';
import type { LoadTestOptions } from '../load/preconditions.ts';
import type { Scenario } from '../load/scenario/scenario.ts';
import type { DrillEnvironment } from './faults/fault.ts';
import { recoveryTimeout } from './health.ts';

export interface DrillSettings extends LoadTestOptions {
  /** How long the load runs before the fault and after the recovery, in ms. */
  readonly calm: number;
  /** The virtual users' requests per second. */
  readonly rate?: number;
}

interface DrilledApp {
  readonly client: AppClient;
  readonly app: App;
  readonly scenario: Scenario;
  readonly target: Target;
}

export function commonEnvironment(
  { client, app, scenario, target }: DrilledApp,
  { calm }: DrillSettings,
): Omit<DrillEnvironment, 'load' | 'options' | 'faultFor' | 'database'> {
  return {
    control: client,
    interrupted: target.interrupted,
    patience: recoveryTimeout(app),
    target,
    app,
    steps: scenario.steps.map(({ name }) => name),
    calm,
    lease: () => readLease(client, target.interrupted),
    switchover: () => switchPrimary(client, undefined, target),
    ledger: async () => (await client.ledger()).connect(),
  };
}
