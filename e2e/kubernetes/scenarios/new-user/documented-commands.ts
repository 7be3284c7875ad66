/** Runs the `sh` blocks of the Kubernetes quick start and installation pages in order, as a new user with the installed package would. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { before, it } from 'node:test';
import { parse } from 'yaml';
import { repository } from '../../../../test/cluster/run-script.ts';
import { freePort } from '@holdfast/testing/free-port';
import { gettingStarted, responsesIn, stepsOf } from '../../../machine/tutorial/page-steps.ts';
import { startDistribution } from '../../support/distribution.ts';
import {
  BASE,
  CACHE,
  installPackage,
  newUser,
  NODE,
  removeHoldfast,
  runProgram,
  succeeded,
  type NewUser,
  type Result,
} from '../../support/new-user.ts';

/** What cannot run here. The page must say so in these words. */
const NOT_RUN = {
  sections: ['Cluster recipes'],
  commands: ['docker login registry.example'],
  notices: [
    /`kind create cluster` and `docker login` were not run/,
    /Buildah stands in for `docker build` and `docker push`/,
    /These recipes were not run/,
  ],
};

const PROGRAMS = {
  'bin/docker': `#!/bin/bash
case $1 in
  build) exec buildah build --layers --build-arg BASE=${BASE} --build-arg NODE=${NODE} "\${@:2}" ;;
  push) exec buildah push --tls-verify=false "\${@:2}" ;;
esac
exit 127\n`,
  'bin/helm': `#!/bin/sh\nexec "${CACHE}/helm4" "$@"\n`,
  'bin/kubectl': `#!/bin/sh\nexec "${CACHE}/kubectl" "$@"\n`,
  'guestbook/package.json': '{}',
  // The page on installing with Helm takes the reader's own application for granted.
  'shop/server.js': `require('node:http').createServer((_, response) => response.end('Hello')).listen(process.env.PORT);
process.on('SIGTERM', () => process.exit());\n`,
  'shop/Dockerfile': `FROM ${NODE}\nCOPY server.js /\nUSER 10001\nCMD ["node", "/server.js"]\n`,
};

const quickStart = gettingStarted('kubernetes-quick-start');
const page = ['kubernetes/installation', 'kubernetes/clouds']
  .map((name) => readFileSync(join(repository, `docs/${name}.md`), 'utf8'))
  .join('\n');
/** The blocks that have not been run yet. */
const blocks = page.split(/^## /m).flatMap((text) => {
  const [section = ''] = text.split('\n');
  const scripts = [...text.matchAll(/^```sh\n([^]*?)^```$/gm)].map(([, script = '']) => script);
  return NOT_RUN.sections.includes(section) ? [] : scripts.map((script) => ({ section, script }));
});

export function documentedCommands(resources: AsyncDisposableStack): void {
  let user: NewUser;

  /** Variables and the working directory carry over, as in one long shell session. */
  function shell(script: string): Promise<Result> {
    const session = `set -ae; touch ~/session; source ~/session; set -x\n${script}\nset +x; { export -p; printf 'cd %q\\n' "$PWD"; } > ~/session`;
    return runProgram(['bash', '-c', session], { cwd: user.folder, env: user.env });
  }
  /** Runs a section's next block, with this machine's registry and base image in place of the page's. */
  async function followNext(section: string): Promise<string> {
    const [block] = blocks.splice(
      blocks.findIndex((one) => one.section === section),
      1,
    );
    assert.equal(block?.section, section);
    return succeeded(await shell(forThisMachine(block.script))).output;
  }
  function forThisMachine(script: string): string {
    return script
      .split('\n')
      .filter((line) => !NOT_RUN.commands.includes(line))
      .join('\n')
      .replaceAll('--registry registry.example', `--registry http://${user.host}`)
      .replaceAll('registry.example', user.host)
      // The test cluster does not enforce NetworkPolicies, which must be all that doctor objects to.
      .replace(/^holdfast doctor .*/m, `[ "$($& | grep ✘ | grep -v 'network policies')" = '' ]`)
      .replaceAll('docker.io/library/node:26-slim', NODE);
  }
  async function followAll(section: string): Promise<string> {
    let output = await followNext(section);
    while (blocks.some((one) => one.section === section)) output += await followNext(section);
    return output;
  }
  async function response(): Promise<string> {
    const open = spawn('holdfast', ['open', '--context=prod', '--namespace=shop'], {
      cwd: user.folder,
      env: user.env,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    try {
      for await (const url of createInterface({ input: open.stdout })) return await (await fetch(url)).text();
      return 'holdfast open printed no URL';
    } finally {
      open.kill();
    }
  }

  before(async () => {
    const bare = await newUser(resources, 'shop', PROGRAMS);
    resources.use(await startDistribution(bare.host, bare.folder, { hasLogin: false }));
    // Both of the page's contexts lead to the test cluster.
    const config = parse(await readFile(bare.cluster.kubeconfig, 'utf8')) as { contexts: object[] };
    const contexts = ['kind-kind', 'prod'].map((name) => ({ ...config.contexts[0], name }));
    const KUBECONFIG = join(bare.folder, 'kubeconfig');
    await writeFile(KUBECONFIG, JSON.stringify({ ...config, contexts, 'current-context': 'prod' }));
    user = { ...bare, env: { ...bare.env, KUBECONFIG, HOLDFAST_OFFLINE: '1' } };
  });

  it('reports which of them were not run', () => {
    for (const notice of NOT_RUN.notices) assert.match((quickStart + page).replaceAll('\n', ' '), notice);
    for (const command of NOT_RUN.commands) assert.ok(quickStart.includes(`\n${command}\n`), command);
  });

  it('begins where doctor names a chart that exists, and the images to set', async () => {
    const { output } = await shell('holdfast doctor --context .');
    const [, chart] =
      /helm upgrade --install holdfast (\S+) .*--set image\.repository=.*--set databaseImage/.exec(output) ??
      [];
    assert.equal(chart, join(user.folder, 'node_modules/holdfast/charts/holdfast'), output);
  });

  it("takes the tutorial's guestbook to a cluster, through a release and the loss of the primary's pod", async (t) => {
    const steps = stepsOf(quickStart.replaceAll('8080', String(await freePort())));
    const follow = async (responses = 0): Promise<string> => {
      const step = steps.shift() ?? assert.fail();
      const script = forThisMachine(step.script).replace(/ &$/m, ' & echo $! > ~/open.pid');
      const { output, stdout } = succeeded(await shell(script));
      t.diagnostic(`${step.title}\n${output.replaceAll(/^( {4}|\+).*\n/gm, '')}`);
      assert.equal(responsesIn(step.shown).length, responses);
      assert.deepEqual(responsesIn(stdout), responsesIn(step.shown));
      return output;
    };
    t.after(() => shell('kill $(cat ~/open.pid)'));
    await installPackage(join(user.folder, 'guestbook'));
    succeeded(await shell(`cd ~/guestbook\n${stepsOf(gettingStarted('tutorial'))[0]?.script}`));
    await follow();
    assert.match(await follow(3), /\] load .*\] install the controller/s);
    await follow(1);
    assert.match(await follow(1), /^guestbook-database-[12] +primary/m);
    assert.match(await follow(), /\] push \S+\/team\/guestbook-/);
    await follow();
    assert.deepEqual(steps, []);
  });

  it('installs the controller and the application with Helm', async () => {
    await removeHoldfast(user.cluster, 'guestbook');
    succeeded(await shell('cd ~/shop'));
    const output = await followAll('With Helm');
    assert.match(output, /service\/shop-router/);
    assert.equal(await response(), 'Hello');
    const [status = 'false'] = /holdfast status --context CONTEXT.*/.exec(output) ?? [];
    succeeded(await shell(status.replace('CONTEXT', 'prod')));
  });

  it('deploys the same file without Helm, and waits for it', async () => {
    await followAll('Deploying');
    assert.match(await followAll('Conditions'), /condition met/);
  });

  it('uninstalls everything, and has no further commands', async () => {
    await followAll('Uninstalling');
    assert.doesNotMatch(
      await user.cluster.kubectl(['get', 'crds,clusterroles', '-o=name']),
      /apps\.holdfast|holdfast-system/,
    );
    assert.deepEqual(blocks, []);
  });
}
