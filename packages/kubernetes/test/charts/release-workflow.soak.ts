/** Checks the workflows with actionlint, and runs those of their steps that need neither GitHub nor a registry. */
import assert from 'node:assert/strict';
import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import { version } from '@holdfast/base/processes';
import { repository } from '../../../../test/cluster/run-script.ts';
import { cachedProgram } from '../../../../test/cluster/programs.ts';
import { helm, program } from './helm.ts';

interface Job {
  readonly needs?: string | string[];
  readonly permissions: Readonly<Record<string, string>>;
  readonly steps?: readonly { readonly id?: string; readonly run?: string; readonly with?: object }[];
}

const TIMEOUT_MS = 60_000;
const REGISTRY = 'registry.example:5000/team';
const text = readFileSync(join(repository, '.github/workflows/release.yaml'), 'utf8');
const workflow = parse(text) as { permissions: object; jobs: Record<string, Job> };
const gateText = readFileSync(join(repository, '.github/workflows/gate.yaml'), 'utf8');
const gate = parse(gateText) as typeof workflow;
const actionlint = await cachedProgram('actionlint');

/** The optional linters are off, so that the result does not depend on what is installed. */
function lint(workflowText: string): SpawnSyncReturns<string> {
  // actionlint does not check the inputs of a version that it does not know.
  const input = workflowText.replaceAll('actions/checkout@v7', 'actions/checkout@v6');
  const options = { input, encoding: 'utf8', timeout: TIMEOUT_MS } as const;
  return spawnSync(actionlint, ['-shellcheck=', '-pyflakes=', '-'], options);
}

/** Returns a folder with the files that the steps read. */
function checkout(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const path of ['package.json', 'charts'])
    cpSync(join(repository, path), join(folder, path), { recursive: true });
  symlinkSync(program('helm3'), join(folder, 'helm'));
  return folder;
}

/** Runs a step with the options that GitHub gives to bash. */
function runStep(id: string, cwd: string, env: Record<string, string> = {}): SpawnSyncReturns<string> {
  const step = Object.values({ ...workflow.jobs, ...gate.jobs })
    .flatMap(({ steps = [] }) => steps)
    .find((one) => one.id === id);
  assert.ok(step?.run !== undefined, `no step ${id}`);
  return spawnSync('bash', ['--noprofile', '--norc', '-eo', 'pipefail', '-c', step.run], {
    cwd,
    env: { PATH: `${cwd}:${process.env['PATH']}`, GITHUB_REF_NAME: `v${version()}`, REGISTRY, ...env },
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
}

test('actionlint accepts the workflows', () => {
  for (const { status, stdout, stderr } of [text, gateText].map(lint))
    assert.equal(status, 0, stdout + stderr);
});

test("actionlint accepts the manual's workflows, and catches a mistake in each", () => {
  const page = readFileSync(join(repository, 'docs/kubernetes/github-actions.md'), 'utf8');
  const blocks = [...page.matchAll(/^```yaml\n([^]*?)^```$/gm)].map(([, block = '']) => block);
  const workflows = blocks.filter((block) => /^jobs:/m.test(block));
  assert.equal(workflows.length, 2);
  for (const one of workflows) {
    const { status, stdout, stderr } = lint(one);
    assert.equal(status, 0, stdout + stderr);
    assert.match(lint(one.replace('github.token', 'github.tokn')).stdout, /"tokn" is not defined/);
  }
});

test('the jobs that test have the whole history', () => {
  for (const job of [workflow.jobs['test'], gate.jobs['shard']])
    assert.partialDeepStrictEqual(job?.steps?.[0]?.with, { 'fetch-depth': 0 });
});

test('actionlint catches broken variants', () => {
  for (const [from, to, finding] of [
    ['needs: [test,', 'needs: [tests,', /"tests" which does not exist/],
    ['packages: write', 'package: write', /unknown permission scope "package"/],
    ['github.token', 'github.tokn', /"tokn" is not defined/],
    ['persist-credentials:', 'persist-credential:', /input "persist-credential" is not defined/],
  ] as const) {
    const { status, stdout } = lint(text.replace(from, to));
    assert.equal(status, 1, to);
    assert.match(stdout, finding);
  }
});

test('only the jobs that publish may write, and they follow the check and the tests', () => {
  assert.deepEqual(workflow.permissions, {});
  assert.deepEqual(
    Object.entries(workflow.jobs).map(([name, { needs, permissions }]) => [name, needs, permissions]),
    [
      ['check', undefined, { contents: 'read' }],
      ['test', 'check', { contents: 'read' }],
      ['gate', 'check', { contents: 'read' }],
      ['images-and-charts', ['test', 'gate'], { contents: 'read', packages: 'write' }],
      ['npm', 'images-and-charts', { 'id-token': 'write' }],
    ],
  );
});

test('the check passes for the right tag, and fails for another tag or without a registry', (t) => {
  const folder = checkout(t);
  const { status, stdout, stderr } = runStep('check', folder);
  assert.equal(status, 0, stdout + stderr);
  for (const [env, message] of [
    [{ GITHUB_REF_NAME: 'v99.0.0' }, /The tag is v99.0.0, but the version in package.json is/],
    [{ REGISTRY: '' }, /Set the repository variable IMAGE_REGISTRY/],
    [{ REGISTRY: 'registry.example/Team' }, /in lower case/],
  ] as const) {
    const failed = runStep('check', folder, env);
    assert.equal(failed.status, 1);
    assert.match(failed.stdout, message);
  }
});

test('the check fails if a chart has another version than the tag', (t) => {
  for (const chart of ['charts/app/Chart.yaml', 'charts/holdfast/Chart.yaml'])
    for (const key of ['version', 'appVersion']) {
      const folder = checkout(t);
      const before = readFileSync(join(folder, chart), 'utf8');
      writeFileSync(join(folder, chart), before.replace(new RegExp(`^${key}: .*`, 'm'), `${key}: 0.0.1`));
      const { status, stdout } = runStep('check', folder);
      assert.equal(status, 1);
      assert.match(stdout, new RegExp(`the ${key} in ${chart} is 0.0.1`));
    }
});

test('the packaged charts use the published images', (t) => {
  const folder = checkout(t);
  const { status, stderr } = runStep('charts', folder);
  assert.equal(status, 0, stderr);
  for (const [chart, images] of Object.entries({
    holdfast: ['holdfast', 'holdfast-database'],
    app: ['holdfast'],
  })) {
    const archive = join(folder, `packaged/${chart}-${version()}.tgz`);
    const values = `--values=charts/${chart}/ci/small-values.yaml`;
    const rendered = helm('helm4', ['template', archive, values, '--kube-version=1.34.0']);
    assert.equal(rendered.code, 0, rendered.stderr);
    for (const image of images)
      assert.ok(rendered.stdout.includes(`${REGISTRY}/${image}:${version()}`), image);
    assert.doesNotMatch(rendered.stdout, /localhost\/holdfast/);
  }
});
