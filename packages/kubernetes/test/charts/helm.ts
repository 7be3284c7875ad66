/** Runs Helm 3 and Helm 4 on the charts, without a cluster unless one is given. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import { isMap, valueAt } from '@holdfast/base';
import { cacheFolder } from '../../../../test/cluster/run-script.ts';
import { inSoak } from '@holdfast/testing/soak';

const ALL = ['helm3', 'helm4'] as const;
/** The Helm versions that the tests use. */
export const HELMS: readonly HelmVersion[] = inSoak<readonly HelmVersion[]>(ALL, ['helm4']);

export type HelmVersion = (typeof ALL)[number];

const root = fileURLToPath(new URL('../../../..', import.meta.url));

/** The Kubernetes version for rendering without a cluster. */
const KUBERNETES = '1.34.0';

/** The timeout of one run, in ms. The first run may have to build the programs. */
const HELM_TIMEOUT_MS = 120_000;
const PREPARE_TIMEOUT_MS = 1_800_000;

export interface HelmResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface HelmRun {
  /** The values, which are passed as a file. */
  readonly values?: unknown;
  readonly kubeconfig?: string;
}

/** Runs `helm ARGS` in the repository. */
export function helm(version: HelmVersion, args: readonly string[], run: HelmRun = {}): HelmResult {
  const values = run.values === undefined ? [] : ['--values', '-'];
  const { status, stdout, stderr } = spawnSync(program(version), [...args, ...values], {
    cwd: root,
    encoding: 'utf8',
    input: run.values === undefined ? '' : JSON.stringify(run.values),
    env: { ...process.env, KUBECONFIG: run.kubeconfig ?? '/dev/null' },
    timeout: HELM_TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  return { code: status, stdout, stderr };
}

/**
 * Returns the objects that a chart renders, including hooks.
 * @throws with Helm's message
 */
export function template(version: HelmVersion, chart: string, values: unknown): KubernetesObject[] {
  const args = [
    'template',
    'release',
    `charts/${chart}`,
    '--namespace=space',
    `--kube-version=${KUBERNETES}`,
  ];
  const { code, stdout, stderr } = helm(version, args, { values });
  if (code !== 0) throw new Error(stderr);
  return objectsIn(stdout);
}

/** Returns why a chart rejects the values, or an empty string if it accepts them. */
export function refusal(version: HelmVersion, chart: string, values: unknown): string {
  const args = ['template', 'release', `charts/${chart}`, `--kube-version=${KUBERNETES}`];
  const { code, stderr } = helm(version, args, { values });
  return code === 0 ? '' : stderr;
}

export interface KubernetesObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [key: string]: unknown;
}

export function objectsIn(yaml: string): KubernetesObject[] {
  const documents = parseAllDocuments(yaml);
  return [...documents].map((document) => document.toJS() as KubernetesObject).filter(isMap);
}

/** Returns an object's pod template, or the pod itself. */
export function podIn(object: KubernetesObject): unknown {
  return object.kind === 'Pod' ? object['spec'] : valueAt(object, 'spec', 'template', 'spec');
}

/** Returns the path of a program in the test cluster's cache, which is filled first if necessary. */
export function program(name: string): string {
  const path = join(cacheFolder(process.env), name);
  if (!existsSync(path))
    execFileSync(join(root, 'test/cluster/prepare'), { stdio: 'inherit', timeout: PREPARE_TIMEOUT_MS });
  return path;
}
