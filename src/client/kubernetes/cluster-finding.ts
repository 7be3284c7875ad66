import type { App } from '../../app/model.ts';
import type { KubeClient } from '../../kube/kube-client.ts';

export interface ClusterFinding {
  readonly check: string;
  readonly ok: boolean;
  /** It deserves attention, and does not fail the command. */
  readonly warning?: boolean;
  readonly found: string;
  /** What to do about it, as a command where there is one. */
  readonly remedy?: string;
}

export interface CheckInput {
  readonly client: KubeClient;
  readonly namespace: string;
  /** The application to be deployed, if there is a file. */
  readonly app: App | undefined;
}
