/** What every Job that changes a database has in common: one pod at a time, and nothing that it could do in the cluster. Pure. */
import type { App } from '../../../app/model.ts';
import { POD_SECURITY, pullSecrets, tolerations } from './pod-parts.ts';

export interface JobSpec {
  readonly app: App;
  readonly labels: Readonly<Record<string, string>>;
  /** After the first. */
  readonly tries: number;
  /** Failures that no further try corrects. */
  readonly final?: readonly object[];
  /** Containers, and what they need. */
  readonly pod: Readonly<Record<string, unknown>>;
}

/** `podReplacementPolicy: Failed`: a second pod begins only when the first has certainly ended. */
export function jobSpec({ app, labels, tries, final = [], pod }: JobSpec): object {
  return {
    parallelism: 1,
    completions: 1,
    backoffLimit: tries,
    podReplacementPolicy: 'Failed',
    podFailurePolicy: {
      rules: [
        { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
        ...final,
      ],
    },
    template: {
      metadata: { labels },
      spec: {
        restartPolicy: 'Never',
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        ...pullSecrets(app),
        tolerations: tolerations(),
        securityContext: POD_SECURITY,
        ...pod,
      },
    },
  };
}
