/**
 * Writes charts/controller.yaml: the chart `holdfast` with its default values, which `holdfast deploy` installs without
 * Helm. Run it after changing the chart or the version; a test fails when it is stale. It uses the tests' Helm.
 */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shortDigest } from '@holdfast/base';
import { cacheFolder, repository } from '../test/cluster/run-script.ts';

/** The first line of the file, which identifies its inputs. The CRD is not among them, because it comes from the code. */
export function manifestsHeader(): string {
  const chart = join(repository, 'charts/holdfast');
  const files = globSync(['Chart.yaml', 'values.yaml', 'templates/*.{yaml,tpl}'], { cwd: chart });
  const inputs = files.filter((file) => !file.endsWith('crd.yaml')).toSorted();
  const digest = shortDigest(inputs.map((file) => readFileSync(join(chart, file), 'utf8')).join('\0'));
  return `# Written by scripts/controller-manifests.ts from the chart ${digest}.\n`;
}

if (import.meta.main) {
  const args = ['template', 'holdfast', 'charts/holdfast', '--namespace=holdfast-system'];
  const options = { cwd: repository, encoding: 'utf8' } as const;
  const helm = join(cacheFolder(process.env), 'helm4');
  const text = execFileSync(helm, [...args, '--set=crd.install=false', '--kube-version=1.30.0'], options);
  writeFileSync(join(repository, 'charts/controller.yaml'), manifestsHeader() + text);
  execFileSync(join(repository, 'node_modules/.bin/oxfmt'), ['charts/controller.yaml'], options);
}
