/** What a platform provides so that capacity can be measured on it. */
import type { Target } from '@holdfast/client';
import type { App } from '@holdfast/spec';
import type { LoadTestOptions } from '../load/preconditions.ts';
import type { Scenario } from '../load/scenario/scenario.ts';
import type { MeasurementSetup } from './measure-capacity.ts';

export type LoadControl = Pick<MeasurementSetup, 'startUsers' | 'tryStage' | 'signal'>;

/** Runs the measurement while the virtual users exist. */
export type Measure = (
  control: LoadControl,
  subject: { readonly app: App; readonly scenario: Scenario },
) => Promise<void>;

/** Completes the refusal to run on an installation without `testing: true`. */
export const CAPACITY_WARNING = 'this puts it under as much load as it can bear';

export interface CapacityPlatform {
  /** Creates the virtual users, calls `measure`, and removes the users however it ends. */
  withMeasurement(target: Target, options: LoadTestOptions, measure: Measure): Promise<void>;
  reportFolder(target: Target): Promise<string>;
}
