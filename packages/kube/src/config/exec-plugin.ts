/**
 * Gets credentials from an exec plugin in the kubeconfig, as client-go does
 * (https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins). They are
 * cached until they expire or the API server rejects them.
 */
import { defined, OperationError, parseJson, UserError } from '@holdfast/base';
import { excerpt } from '@holdfast/base/text';
import { execFile } from 'node:child_process';
import * as z from 'zod';
import type { Credentials, Environment } from './connection.ts';
import type { ExecCluster } from './exec-cluster.ts';
import { cachedFor } from './cached-for.ts';
import type { ExecEntry } from './kubeconfig-file.ts';

const VERSIONS: readonly string[] = [
  'client.authentication.k8s.io/v1',
  'client.authentication.k8s.io/v1beta1',
];

/** The plugin's timeout, in ms. It cannot prompt the user. */
const PLUGIN_TIMEOUT = 60_000;
const LONGEST_OUTPUT = 1024 * 1024;
/** Credentials are renewed this many ms before they expire, so that none expires in flight. */
const MARGIN = 10_000;

const ExecCredential = z.object({
  kind: z.literal('ExecCredential'),
  apiVersion: z.string(),
  status: z.object({
    token: z.string().optional(),
    clientCertificateData: z.string().optional(),
    clientKeyData: z.string().optional(),
    expirationTimestamp: z.string().optional(),
  }),
});

/** @throws UserError immediately if the plugin's API version is not supported */
export function pluginCredentials(
  exec: ExecEntry,
  env: Environment,
  cluster: ExecCluster,
  now: () => number = Date.now,
): (fresh?: boolean) => Promise<Credentials> {
  if (!VERSIONS.includes(exec.apiVersion)) {
    throw new UserError(
      `The kubeconfig's plugin ${exec.command} wants ${exec.apiVersion}; supported are ${VERSIONS.join(' and ')}`,
    );
  }
  const ask = cachedFor(
    ({ until }) => until - MARGIN,
    async () => readAnswer(exec, await run(exec, env, cluster)),
    now,
  );
  return async (fresh) => (await ask(fresh)).credentials;
}

function run(exec: ExecEntry, env: Environment, cluster: ExecCluster): Promise<string> {
  const { apiVersion, command, args, installHint, provideClusterInfo } = exec;
  const spec = { ...(provideClusterInfo === true ? { cluster } : {}), interactive: false };
  const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec });
  const added = Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value]));
  const options = {
    env: { ...env, ...added, KUBERNETES_EXEC_INFO: info },
    timeout: PLUGIN_TIMEOUT,
    killSignal: 'SIGKILL' as const,
    maxBuffer: LONGEST_OUTPUT,
  };
  return new Promise((resolve, reject) => {
    const child = execFile(command, args ?? [], options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else if (error.code === 'ENOENT') {
        const hint = installHint === undefined ? '' : ` ${installHint}`;
        reject(new UserError(`The kubeconfig's plugin ${command} is not installed.${hint}`));
      } else {
        // The error itself is not used, because it contains the arguments, which can be secret.
        const why = error.killed === true ? 'it took too long' : excerpt(stderr);
        reject(new OperationError(`The kubeconfig's plugin ${command} gave no credentials: ${why}`));
      }
    });
    child.stdin?.end();
  });
}

function readAnswer(
  { command, apiVersion }: ExecEntry,
  text: string,
): { credentials: Credentials; until: number } {
  // A parser's error is not reported, because the output contains secrets.
  const result = ExecCredential.safeParse(parseJson(text));
  if (!result.success || result.data.apiVersion !== apiVersion) {
    throw new OperationError(
      `The kubeconfig's plugin ${command} did not print an ExecCredential of ${apiVersion}`,
    );
  }
  const {
    token,
    clientCertificateData: certificate,
    clientKeyData: key,
    expirationTimestamp,
  } = result.data.status;
  const until = expirationTimestamp === undefined ? Infinity : Date.parse(expirationTimestamp);
  return { credentials: defined({ token, certificate, key }), until: Number.isNaN(until) ? 0 : until };
}
