/** A folder whose commands act on one namespace of the test cluster. */
import assert from 'node:assert/strict';
import type { Status } from '@holdfast/engine/status';
import { until } from '@holdfast/testing/until';
import { AppFolder, type Result } from '@holdfast/machine/testing/app-folder';
import type { Files } from './community.ts';
import type { Holdfast } from './holdfast.ts';
import { removeNamespace } from './remove-namespace.ts';
import { onCluster } from './shop-folder.ts';

/** A timeout for a busy machine, in ms. */
export const WITHIN = 180_000;

export class DeployedFolder implements AsyncDisposable {
  readonly folder: AppFolder;
  readonly holdfast: Holdfast;
  readonly namespace: string;

  /** @param folder must have the cluster's KUBECONFIG */
  constructor(holdfast: Holdfast, folder: AppFolder, namespace: string) {
    this.folder = folder;
    this.holdfast = holdfast;
    this.namespace = namespace;
  }

  /** Makes the folder and an empty namespace. */
  static async create(
    holdfast: Holdfast,
    namespace: string,
    yaml: string,
    files: Files = {},
  ): Promise<DeployedFolder> {
    await holdfast.namespace(namespace);
    const env = { KUBECONFIG: holdfast.cluster.kubeconfig };
    return new DeployedFolder(holdfast, await AppFolder.create(yaml, { files, env }), namespace);
  }

  run(...args: string[]): Promise<Result> {
    return onCluster(this.folder, this.namespace, args);
  }

  /** Returns the output of a command that must succeed. */
  async must(...args: string[]): Promise<string> {
    const { stdout, stderr } = await this.#succeed(args);
    return stdout + stderr;
  }

  /** The same without stderr, for output that is parsed. */
  async stdout(...args: string[]): Promise<string> {
    return (await this.#succeed(args)).stdout;
  }

  async #succeed(args: readonly string[]): Promise<Result> {
    const result = await this.run(...args);
    if (result.code !== 0)
      assert.fail(
        `${args.join(' ')}: ${result.stdout}${result.stderr}${await this.kubectl('get', 'pods,pvc,jobs', '-o', 'wide')}`,
      );
    return result;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.holdfast.cluster.kubectl(['--namespace', this.namespace, ...args]);
  }

  apply(object: object): Promise<string> {
    return this.holdfast.cluster.kubectl(
      ['--namespace', this.namespace, 'apply', '-f', '-'],
      JSON.stringify(object),
    );
  }

  setSecret(name: string, stringData: object): Promise<string> {
    return this.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData });
  }

  /** Waits until `holdfast PART status` succeeds, or `holdfast status` without a part. */
  async untilHealthy(...part: string[]): Promise<void> {
    const isHealthy = async (): Promise<boolean> => (await this.run(...part, 'status')).code === 0;
    await until('it is healthy', WITHIN, isHealthy).catch(() => this.must(...part, 'status'));
  }

  /** Returns the values that a JSONPath selects. */
  async select(what: readonly string[], path: string): Promise<string[]> {
    return (await this.kubectl('get', ...what, '-o', `jsonpath={${path}}`)).split(' ').filter(Boolean);
  }

  async status(app: string): Promise<Status | undefined> {
    return (JSON.parse(await this.kubectl('get', 'app', app, '-o', 'json')) as { status?: Status }).status;
  }

  async untilStatus(app: string, pattern: RegExp): Promise<void> {
    let last = '';
    await until(`the status matches ${String(pattern)}`, WITHIN, async () =>
      pattern.test((last = JSON.stringify((await this.status(app)) ?? {}))),
    ).catch((cause: unknown) => assert.fail(`${String(cause)}: ${last}`));
  }

  async url(app: string): Promise<string> {
    const [address] = await this.select(['service', `${app}-router`], '.spec.clusterIP');
    return `http://${address}/`;
  }

  /** Removes the folder and the namespace. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.folder.dispose();
    await removeNamespace(this.holdfast.cluster, this.namespace);
  }
}
