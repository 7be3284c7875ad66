/** The programs that tests need beside Debian's. The script `programs` says where each comes from. */
import { join } from 'node:path';
import { cacheFolder, clusterFolder, runScript } from './run-script.ts';

/** The first call may have to compile the program. */
const TIMEOUT_MS = 1_800_000;

/** The programs that `prepare` leaves out, and the test files that need them. */
const NEEDED_BY = {
  actionlint: /^test\/charts\/release-workflow\./,
  glua: /^test\/charts\/argocd-health\./,
  gitea: /^test\/example\/gitea\./,
  minio: /^test\/backup\/stores\/real-servers\./,
  azurite: /^test\/backup\/stores\/real-servers\./,
  'fake-gcs-server': /^test\/backup\/stores\/real-servers\./,
  versitygw: /^test\/.*backup/,
  'httproutes.yaml': /^test\/kubernetes\/host-routes\./,
  traefik: /^test\/kubernetes\/traefik\./,
  'gateway-crds': /^test\/kubernetes\/traefik\./,
  'cert-manager': /^test\/kubernetes\/traefik\./,
  'prometheus-operator': /^test\/kubernetes\/prometheus-operator\./,
  prometheus2: /^test\/kubernetes\/prometheus-operator\./,
  docker: /^test\/kubernetes\/builders\./,
  'docker-buildx': /^test\/kubernetes\/builders\./,
  podman: /^test\/kubernetes\/builders\./,
  nspawn: /^test\/machine-services\/systemd\./,
  qemu: /^test\/cluster\/arm64\./,
  buildkitd: /^test\/kubernetes\/builders\./,
  'kube-network-policies': /^test\/kubernetes\/(network-policies|drills|cloud-\w+)\./,
} as const;

/** Returns a program's path in the cache, and fetches it the first time. */
export async function cachedProgram(name: keyof typeof NEEDED_BY): Promise<string> {
  await fetchAll([name]);
  return join(cacheFolder(process.env), name);
}

/** The runner calls this beforehand, because the sandboxes have no network. */
export function fetchPrograms(testFiles: readonly string[]): Promise<void> {
  const needed = Object.entries(NEEDED_BY).filter(([, users]) => testFiles.some((file) => users.test(file)));
  return fetchAll(needed.map(([name]) => name));
}

async function fetchAll(names: readonly string[]): Promise<void> {
  await runScript(join(clusterFolder, 'programs'), names, { env: process.env, timeoutMs: TIMEOUT_MS });
}
