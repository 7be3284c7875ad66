/** The input and the output of a planning phase. */
import type { OwnerTable } from '@holdfast/router/tables';
import type { Observation } from '../platform/observation.ts';
import type { Step } from '../platform/step.ts';
import type { Desired } from './desired.ts';
import type { CanaryEvidence } from '../scaling/canary/verdict.ts';

export interface PhaseInput {
  readonly desired: Desired;
  readonly observed: Observation;
  /** The owner tables that were last published, by service. */
  readonly tables: Readonly<Record<string, OwnerTable>>;
  /** The database is not known to take the application's writes. New processes wait only if it says for what. */
  readonly writeHold?: { readonly awaited: string | undefined } | undefined;
  /** What has been seen of each canary, by service. */
  readonly evidence?: ReadonlyMap<string, CanaryEvidence> | undefined;
}

export interface Waiting {
  readonly part: string;
  readonly reason: string;
}

/** @typeParam S the kinds of step that this phase may return */
export interface PhasePlan<S extends Step = Step> {
  readonly steps: readonly S[];
  readonly waiting: readonly Waiting[];
}
