/** What can be asked of an application that runs, and of it alone: by the verbs, by a page, by other programs. */
import type { Explanation, UserQuestion } from '../routing/explain.ts';
import type { NamedPhasePlan } from './plan.ts';
import type { Status } from './status.ts';

/** A status and, on a cluster, what stands in the way of everything and has to be corrected by somebody. */
export interface ShownStatus extends Status {
  readonly problem?: string;
}

/** `full`: with what is known only when it is asked for, such as how many users are pinned where. */
export type Detail = 'brief' | 'full';

/** On a machine or on a cluster. A change resolves with the first status that knows of it; undefined while it just starts. */
export interface ApplicationControl {
  /** How often it is worth asking how things are; ms. */
  readonly pace: number;
  status(detail?: Detail): Promise<ShownStatus | undefined>;
  /** Who owns this user and why. */
  explain(question: UserQuestion): Promise<Explanation>;
  /** Sets numbers of instances, by service. */
  scale(counts: Readonly<Record<string, number>>): Promise<ShownStatus | undefined>;
  /** Replaces every instance of a service. */
  restart(service: string): Promise<ShownStatus | undefined>;
  /** Tries held migrations again. */
  migrate(): Promise<ShownStatus | undefined>;
}

/** Where the file lies beside what runs. `shell` has the variables that the file takes from the caller's shell. */
export interface MachineControl extends ApplicationControl {
  /** Reads the file again. */
  apply(shell: Readonly<Record<string, string>>): Promise<ShownStatus | undefined>;
  /** What `apply` would do now. */
  preview(shell: Readonly<Record<string, string>>): Promise<readonly NamedPhasePlan[]>;
  /** Ends everything; resolves when nothing runs any more. */
  end(): Promise<void>;
}
