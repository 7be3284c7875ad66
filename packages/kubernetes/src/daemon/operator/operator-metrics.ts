/** The operator's metrics. Only the leader reports Apps, so that no series exists twice. */
import { defineMetrics, exposition, withLabels, type Sample } from '@holdfast/base/metrics';
import type { ReconcileResult } from '@holdfast/engine';
import { ReconcileCounts, stateMetrics, statusMetrics } from '@holdfast/engine/watchers';

const samples = defineMetrics({ holdfast_controller_leader: 'Whether this replica is the leader.' });

type Outcome = Pick<ReconcileResult, 'status'>;

interface AppMetrics {
  readonly counts: ReconcileCounts;
  last?: Outcome;
}

/** Apps are named by their key, `namespace/name`. */
export class OperatorMetrics {
  /** Undefined while another replica leads. */
  #apps: Map<string, AppMetrics> | undefined;

  lead(isLeader: boolean): void {
    this.#apps = isLeader ? new Map() : undefined;
  }

  /** Runs a reconcile of an App, and keeps its status. */
  async measure<Reconciled extends { readonly result: Outcome } | undefined>(
    key: string,
    reconcile: () => Promise<Reconciled>,
  ): Promise<Reconciled> {
    const app = this.#apps?.get(key) ?? { counts: new ReconcileCounts() };
    this.#apps?.set(key, app);
    const started = performance.now();
    const reconciled = await reconcile().finally(() => app.counts.add(performance.now() - started));
    if (reconciled !== undefined) app.last = reconciled.result;
    return reconciled;
  }

  addError(key: string): void {
    this.#apps?.get(key)?.counts.addError();
  }

  forget(key: string): void {
    this.#apps?.delete(key);
  }

  /** @param only the key of one App, whose metrics are then returned without the labels that name it */
  text(only?: string): Promise<string> {
    if (only !== undefined) return exposition(appSamples(this.#apps?.get(only)));
    const apps = [...(this.#apps ?? [])].flatMap(([key, metrics]) => {
      const [namespace = '', app = ''] = key.split('/');
      return withLabels(appSamples(metrics), { namespace, app });
    });
    return exposition([...samples({ holdfast_controller_leader: this.#apps !== undefined }), ...apps]);
  }
}

function appSamples(app: AppMetrics | undefined): Sample[] {
  if (app === undefined) return [];
  const { counts, last } = app;
  if (last === undefined) return counts.samples();
  // An App without any usable spec has no status.
  return [...counts.samples(), ...(last.status ? statusMetrics(last.status) : stateMetrics('failing'))];
}
