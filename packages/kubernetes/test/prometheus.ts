/** Debian's build of Prometheus, and the chart's alerts and dashboard. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { cacheFolder, repository, runScript } from '../../../test/cluster/run-script.ts';

/** The package is only unpacked, because installing it would start a server on every interface. */
const UNPACK = `mkdir -p "$1" && cd "$(mktemp -d "$1.XXXXXX")" && trap 'rm -r "$PWD"' EXIT &&
  { apt-get download prometheus || { apt-get update -qq && apt-get download prometheus; }; } &&
  dpkg-deb -x prometheus_*.deb deb && mv deb/usr/bin/prometheus deb/usr/bin/promtool "$1"`;

/** The runner calls this beforehand, because the sandboxes have no network. */
export async function fetchPrometheus(testFiles: readonly string[]): Promise<void> {
  if (testFiles.some((file) => file.startsWith('e2e/machine/metrics/'))) await prometheusProgram('promtool');
}

/** Returns a program's path, and unpacks the package the first time. */
export async function prometheusProgram(name: 'prometheus' | 'promtool'): Promise<string> {
  const folder = join(cacheFolder(process.env), 'prometheus');
  if (!existsSync(join(folder, name)))
    await runScript('sh', ['-c', UNPACK, 'sh', folder], { env: process.env, timeoutMs: 120_000 });
  return join(folder, name);
}

export async function promtool(
  args: readonly string[],
  input = '',
): Promise<{ code: number | null; output: string }> {
  const program = await prometheusProgram('promtool');
  const { status, stdout, stderr } = spawnSync(program, args, { input, encoding: 'utf8', timeout: 60_000 });
  return { code: status, output: `${stdout}${stderr}` };
}

export interface Alert {
  readonly alert: string;
  readonly expr: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: { readonly summary: string; readonly runbook_url: string };
}

export const RULES_FILE = join(repository, 'charts/holdfast/monitoring/alerts.yaml');

export function alerts(): Alert[] {
  const { groups } = parse(readFileSync(RULES_FILE, 'utf8')) as { groups: { rules: Alert[] }[] };
  return groups.flatMap(({ rules }) => rules);
}

/** Returns the dashboard's queries, with its variables replaced as Grafana does for an application on a machine. */
export function dashboardQueries(app: string): string[] {
  const text = readFileSync(join(repository, 'charts/holdfast/monitoring/dashboard.json'), 'utf8');
  const { panels } = JSON.parse(text) as { panels: { targets: { expr: string }[] }[] };
  return panels
    .flatMap(({ targets }) => targets)
    .map(({ expr }) =>
      expr.replaceAll('$namespace', '.*').replaceAll('$app', app).replaceAll('$__rate_interval', '1m'),
    );
}
