/** Runs the `run:` commands of the workflows in docs/kubernetes/github-actions.md, as a runner would. Each test builds on the last. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, it } from 'node:test';
import { parse } from 'yaml';
import { until } from '@holdfast/testing/until';
import { repository } from '../../../../test/cluster/run-script.ts';
import { PASSWORD, startDistribution, USER } from '../../support/distribution.ts';
import {
  CACHE,
  installTestController,
  newUser,
  NODE,
  runProgram,
  succeeded,
  type NewUser,
} from '../../support/new-user.ts';

interface Job {
  readonly env: Readonly<Record<string, string>>;
  readonly steps: readonly { readonly run?: string; readonly env?: Readonly<Record<string, string>> }[];
}

const NODE_PORT = 30_482;
const PLATFORM = `linux/${process.arch === 'x64' ? 'amd64' : process.arch}`;
const PAGE = readFileSync(join(repository, 'docs/kubernetes/github-actions.md'), 'utf8');

const FILES = {
  'bin/docker': '#!/bin/bash\n[ "$1" = login ] && exec buildah login --tls-verify=false "${@:2}"\nexit 127\n',
  'bin/kubectl': `#!/bin/sh\nexec "${CACHE}/kubectl" "$@"\n`,
  '.gitconfig': '[user]\nname = test\nemail = test@example.com\n[init]\ndefaultBranch = main\n',
  'shop/Dockerfile': `FROM ${NODE}\nCOPY server.cjs /\nUSER 10001\nCMD ["node", "/server.cjs"]\n`,
};

const server = (greeting: string): string =>
  `require('node:http').createServer((_, response) => response.end('${greeting}')).listen(process.env.PORT);\n` +
  `process.on('SIGTERM', () => process.exit());\n`;

export function githubActions(resources: AsyncDisposableStack): void {
  let user: NewUser;
  let kubeconfig: string;

  /** Returns the page's blocks, with this machine's registry and platform. */
  function blocks(language: string): string[] {
    const own = PAGE.replaceAll('registry: ghcr.io/team', `registry: 'http://${user.host}/team'`)
      .replaceAll('ghcr.io', user.host)
      .replaceAll('linux/amd64', PLATFORM)
      .replace('USER --docker-password TOKEN', `${USER} --docker-password ${PASSWORD}`);
    return [...own.matchAll(/^```(\w+)\n([^]*?)^```$/gm)]
      .filter(([, kind]) => kind === language)
      .map(([, , text = '']) => text);
  }

  /** Runs commands as the application's developer. */
  async function shell(script: string): Promise<string> {
    const env = { ...user.env, KUBECONFIG: join(user.folder, 'kubeconfig') };
    return succeeded(await runProgram(['bash', '-ec', script], { cwd: join(user.folder, 'shop'), env }))
      .output;
  }

  async function push(greeting: string): Promise<void> {
    await writeFile(join(user.folder, 'shop/server.cjs'), server(greeting));
    await shell('git add --all && git commit --message change && git push origin main');
  }

  /** The runner has a new clone, no registry login and no cluster. */
  async function runWorkflow(name: string): Promise<string> {
    const text = blocks('yaml').find((one) => one.startsWith(`name: ${name}\n`)) ?? '';
    const { env: ofJob, steps } =
      (parse(text) as { jobs: Record<string, Job> }).jobs[name] ?? assert.fail(name);
    const temporary = await mkdtemp(join(user.folder, 'runner-'));
    const cwd = join(temporary, 'shop');
    await shell(`git clone ../origin.git ${cwd} && touch ${temporary}/{path,env}`);
    const values: Record<string, string> = {
      '${{ github.token }}': PASSWORD,
      '${{ secrets.KUBECONFIG }}': kubeconfig,
    };
    const lines = async (file: string): Promise<string[]> =>
      (await readFile(join(temporary, file), 'utf8')).split('\n').filter((line) => line !== '');
    // The stand-ins stay first, and the developer's own `holdfast` is left out.
    const [standIns, , ...system] = (user.env['PATH'] ?? '').split(':');
    let output = '';
    for (const { run, env: ofStep = {} } of steps) {
      if (run === undefined) continue;
      const env = {
        ...user.env,
        KUBECONFIG: '/dev/null',
        REGISTRY_AUTH_FILE: join(temporary, 'auth.json'),
        npm_config_offline: 'true',
        GITHUB_ACTOR: USER,
        GITHUB_PATH: join(temporary, 'path'),
        GITHUB_ENV: join(temporary, 'env'),
        RUNNER_TEMP: temporary,
        PATH: [standIns, ...(await lines('path')), ...system].join(':'),
        ...Object.fromEntries((await lines('env')).map((line) => line.split('=') as [string, string])),
        ...ofJob,
        ...Object.fromEntries(
          Object.entries(ofStep).map(([key, value]) => [key, values[value] ?? assert.fail(value)]),
        ),
      };
      output += succeeded(await runProgram(['bash', '-ec', run], { cwd, env })).output;
    }
    return output;
  }

  const answers = (greeting: string): Promise<void> =>
    until(`the application says ${greeting}`, 60_000, () =>
      fetch(`http://${user.host.replace(/:.*/, '1')}:${NODE_PORT}/`).then(
        async (response) => (await response.text()) === greeting,
        () => false,
      ),
    );

  before(async () => {
    user = await newUser(resources, 'shop', FILES);
    const { folder, cluster, host } = user;
    resources.use(await startDistribution(host, folder));
    const config = parse(await cluster.kubectl(['config', 'view', '--raw', '--flatten'])) as {
      contexts: object[];
    };
    const contexts = [{ ...config.contexts[0], name: 'production' }];
    kubeconfig = JSON.stringify({ ...config, contexts, 'current-context': 'production' });
    await writeFile(join(folder, 'kubeconfig'), kubeconfig, { mode: 0o600 });
    await installTestController(user);
    await mkdir(join(folder, 'origin.git'));
    const router = `router: { service: NodePort, nodePort: ${NODE_PORT} }\n`;
    await writeFile(join(folder, 'shop/holdfast.yaml'), `${blocks('yaml')[0]}${router}`);
    await writeFile(join(folder, 'shop/.dockerignore'), blocks('text').join(''));
    await shell('cp ../package.json ../package-lock.json ../holdfast-*.tgz .');
    await shell('git init --bare ../origin.git && git init && git remote add origin ../origin.git');
    await shell(blocks('sh').join(''));
  });

  it('deploys directly', async () => {
    await push('first');
    assert.match(await runWorkflow('deploy'), /\] push \S+\/team\/shop-web:/);
    await answers('first');
  });

  it('commits a chart with an image that was never deployed, without a cluster', async (t) => {
    await push('second');
    const output = await runWorkflow('export');
    t.diagnostic(output);
    assert.match(output, /services\.web\.image: \S+\/team\/shop-web@sha256:/);
    assert.match(output, /global\.holdfast\.image: \S+\/team\/holdfast@sha256:/);
    assert.doesNotMatch(output, /warning/);
    await answers('first');
    const [, install] = /install it: helm (.*)/.exec(output) ?? [];
    await shell(`git pull origin main && ${CACHE}/helm4 ${install} --take-ownership --force-conflicts`);
    await answers('second');
  });

  it('builds and commits nothing when nothing has changed', async () => {
    const head = await shell('git ls-remote origin main');
    assert.doesNotMatch(await runWorkflow('export'), /\] (build|push)/);
    assert.equal(await shell('git ls-remote origin main'), head);
  });

  it('warns of a chart in the build context', async () => {
    await shell(`echo ${PASSWORD} | docker login --username ${USER} --password-stdin ${user.host}`);
    const output = await shell(
      `HOLDFAST_PLATFORM=${PLATFORM} holdfast export chart --environment production --no-cluster`,
    );
    assert.match(output, /warning: chart is part of a build context/);
  });

  it('exports no image of an earlier source', async () => {
    await writeFile(join(user.folder, 'shop/server.cjs'), server('third'));
    const output = await shell('holdfast export deploy/shop --environment production || echo "exit $?"');
    assert.match(
      output,
      /lacks these images of the present source:\n {2}\S+\/shop-web:.*holdfast build.*exit 2/s,
    );
    assert.equal(await shell('git status --short deploy'), '');
  });
}
