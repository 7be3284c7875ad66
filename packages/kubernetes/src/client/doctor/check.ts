/** The input of a cluster check. */
import type { KubeClient } from '@holdfast/kube';
import type { App } from '@holdfast/spec';

export interface CheckInput {
  readonly client: KubeClient;
  readonly namespace: string;
  /** The application to be deployed, if there is a file. */
  readonly app: App | undefined;
  /** The flags that select the cluster in a recommended command, with a leading space. */
  readonly flags?: string;
}
