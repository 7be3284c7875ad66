/** What the backup pod and the controller tell each other through the backup's ConfigMap. */
import { inspectArchive, type Installation } from '@holdfast/backup';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { FINDING_KEY, MIGRATED_KEY, REPORT_KEY } from '../objects/backup-objects.ts';
import { namesOf } from '../objects/names.ts';
import type { ConfigMap } from '../observe/kinds.ts';
import { subjectOf, type PodFinding } from './empty-start.ts';

type Dependencies = Pick<Installation, 'settings' | 'env' | 'servers'>;

export class PodReports {
  readonly #client: KubeClient;
  readonly #deps: Dependencies;
  /** The pod may only patch the ConfigMap, so it knows it from the last response. */
  #known: ConfigMap | undefined;
  #finding: PodFinding = { state: 'pending' };
  #isInspecting = false;
  #hasDatabase = false;

  constructor(client: KubeClient, deps: Dependencies) {
    this.#client = client;
    this.#deps = deps;
  }

  async report(text: string): Promise<void> {
    await this.#write({ [REPORT_KEY]: text, [FINDING_KEY]: JSON.stringify(this.#finding) });
    if (this.#isInspecting) return;
    this.#isInspecting = true;
    // The next report repeats what has failed.
    void this.#inspect()
      .catch(() => undefined)
      .finally(() => (this.#isInspecting = false));
  }

  /** Returns when `migrations.run` last ended, in ms since the epoch, if that is known. */
  async migrated(): Promise<number | undefined> {
    if (this.#known === undefined) await this.#write({}).catch(() => undefined);
    const text = this.#known?.data?.[MIGRATED_KEY];
    return text === undefined ? undefined : Number(text);
  }

  /** Only a new database waits for the finding, so the store is left alone once a server has responded. */
  async #inspect(): Promise<void> {
    const { settings, env, servers } = this.#deps;
    if (this.#finding.state === 'empty' || this.#hasDatabase) return;
    if (this.#finding.state !== 'pending') {
      const asked = (await servers()).map((server) => server.describe());
      this.#hasDatabase = await Promise.any(asked).then(Boolean, () => false);
      if (this.#hasDatabase) return;
    }
    this.#finding = { ...(await inspectArchive(settings, env)), subject: subjectOf(settings) };
    await this.#write({ [FINDING_KEY]: JSON.stringify(this.#finding) });
  }

  async #write(data: Readonly<Record<string, string>>): Promise<void> {
    const ref = { namespace: this.#client.namespace, name: namesOf(this.#deps.settings.app).backup };
    this.#known = await this.#client.mergePatch<ConfigMap>(RESOURCE_TYPES.ConfigMap, ref, { data });
  }
}
