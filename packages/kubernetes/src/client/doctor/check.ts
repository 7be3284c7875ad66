/** The input of a cluster check. */
import type { App } from '../../../../spec/src/model.ts';
import type { KubeClient } from '../../../../kube/src/kube-client.ts';

export interface CheckInput {
  readonly client: KubeClient;
  readonly namespace: string;
  /** The application to be deployed, if there is a file. */
  readonly app: App | undefined;
}
