import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseEnvFile } from './env-file.ts';
import type { App } from './model.ts';
import { appFromData } from './parse.ts';
import { notesForCluster, notesForMachine } from './platform-keys.ts';
import { expandTemplate } from './service-variables.ts';

const CACHE = { run: 'redis-server', protocol: 'tcp', ports: { stats: { port: 9121 } } };
const STICKY = { key: { cookie: 'sid' } };

function appWith(web: object, rest: object = {}): App {
  const services = { web: { run: 'serve', ...web }, cache: CACHE };
  return appFromData({ name: 'shop', services, database: { topology: 'single' }, ...rest });
}

test('keys that contradict each other are refused, each with its reason', () => {
  const own = { data: { path: '/data', perInstance: true } };
  const cases: [web: object, message: RegExp][] = [
    [{ user: 0 }, /web.user: user 0 is root; expected another user, or runAsRoot: true/],
    [{ user: 'www-data' }, /web.user: expected a numeric user/],
    [{ port: 0 }, /web.port: expected a port from 1/],
    [{ port: 'none', protocol: 'http' }, /web.protocol: remove it/],
    [
      { port: 'none', health: { command: 'true', ready: '/' } },
      /health.ready: remove it: .* only be checked by a command/,
    ],
    [
      { health: { tcp: true, ready: '/' } },
      /health.ready: remove it: the readiness check is a TCP connection/,
    ],
    [{ health: { tcp: true, command: 'true' } }, /health.tcp: remove it: the readiness check is a command/],
    [{ protocol: 'tcp', health: { live: '/' } }, /health.live: remove it/],
    [{ protocol: 'h2c', health: { live: '/' } }, /health.live: remove it: probes use HTTP/],
    [{ protocol: 'h2c', stateful: { ...STICKY, handoff: true } }, /stateful.handoff: remove it/],
    [{ protocol: 'tcp', instances: { requests: 5 } }, /instances.requests: remove it/],
    [{ stateful: STICKY, strategy: 'recreate' }, /stateful: remove it: .* strategy: recreate prevents/],
    [{ stateful: STICKY, volumes: own }, /stateful: remove it: .* perInstance volume prevents/],
    [{ stateful: STICKY, port: 23_390 }, /web.port: Holdfast uses port 23390/],
    [{ stateful: STICKY, health: { port: 23_390 } }, /web.health.port: Holdfast uses port 23390/],
    [{ stateful: { ...STICKY, handoff: true }, port: 7071 }, /web.port: Holdfast uses port 7071/],
    [{ stateful: { ...STICKY, handoff: true, affinity: 'preferred' } }, /affinity: remove it/],
    [{ stateful: { key: { address: true, query: 'sid' } } }, /key: expected exactly one/],
    [{ health: { port: 9000, command: 'true' } }, /health.port: remove it/],
    [
      { health: { port: 9000 }, ports: { health: { port: 9001 } } },
      /health.port: ports.health is another port/,
    ],
    [{ volumes: own, strategy: 'recreate' }, /strategy: remove it: .* one at a time/],
    [{ ports: { ssh: { port: 8080 } } }, /ports.ssh.port: the service already listens on 8080/],
    [
      { ports: { ssh: { port: 22, publish: 8080 } } },
      /ports.ssh.publish: the router or another service also uses 8080/,
    ],
    [{ ports: { http: { port: 22 } } }, /ports.http: this name cannot be used/],
    [{ files: { '/etc/../x': { value: '' } } }, /expected an absolute path/],
    [{ files: { '/etc/x': './x' } }, /such as \{ file: .\/app.ini \}/],
    [{ files: { '/data': { value: '' } }, volumes: own }, /\/data is mounted twice/],
    [{ files: { '/a': { value: '' }, '/a/b': { value: '' } } }, /\/a is a file/],
    [{ envFrom: [{ file: 'a', secret: 'b' }] }, /exactly one of file, secret, configMap/],
    [{ dependsOn: ['cahce'] }, /there is no service "cahce"; did you mean "cache"/],
    [{ dependsOn: ['web'] }, /web would wait for itself/],
    [
      { env: { A: { variable: 'DATABASE_PASWORD' } } },
      /no variable DATABASE_PASWORD; did you mean "DATABASE_PASSWORD"/,
    ],
    [{ env: { A: { variable: 'DATABASE_HOST' } }, databaseVariables: 'url' }, /no variable DATABASE_HOST/],
    [
      { env: { A: { variable: 'PORT' }, B: { variable: 'A' } } },
      /env.B: A is itself made from other variables/,
    ],
    [
      { env: { A: { variable: 'PORT' }, B: { service: 'web', key: 'A' } } },
      /env.B: .* repeat its definition here/,
    ],
    [{ env: { A: { template: 'costs $5' } } }, /\$\$ for a dollar sign/],
    [
      { dependsOn: ['cache'], env: { HOLDFAST_CACHE_HOST: { value: 'x' } } },
      /HOLDFAST_CACHE_HOST would have two meanings/,
    ],
    [{ env: { A: { service: 'web', key: 'DATABASE_USER' } } }, /write \{ variable: DATABASE_USER \}/],
    [{ podLabels: { 'holdfast.dev/app': 'x' } }, /podLabels: expected keys other than holdfast.dev/],
    [{ resources: { cpu: '2', limits: { cpu: '1' } } }, /limits.cpu: the limit is below the request/],
  ];
  for (const [web, message] of cases) assert.throws(() => appWith(web), message, JSON.stringify(web));
  assert.throws(
    () => appWith({}, { routes: { '/': 'cache' } }),
    /cache has protocol: tcp, so it cannot receive requests/,
  );
});

test('services that share a volume must agree on it, and it gets the largest size', () => {
  const shared = (first: object, second: object): App => {
    const worker = (volume: object): object => ({
      run: 'work',
      port: 'none',
      volumes: { data: { path: '/data', ...volume } },
    });
    return appFromData({ name: 'shop', services: { a: worker(first), b: worker(second) } });
  };
  assert.deepEqual(shared({ size: '2Gi' }, { storageClass: 'nfs' }).volumes, [
    {
      name: 'data',
      services: ['a', 'b'],
      size: 2 ** 31,
      perInstance: false,
      storageClass: 'nfs',
      backup: true,
    },
  ]);
  assert.throws(() => shared({ perInstance: true }, {}), /a perInstance volume cannot be shared/);
  assert.throws(() => shared({ storageClass: 'nfs' }, { storageClass: 'ssd' }), /expected its class, nfs/);
});

test('a TCP service needs no route', () => {
  assert.deepEqual(appWith({}).routes, [{ path: '/', service: 'web' }]);
});

test("a service and the database override the App's placement, and only services inherit its service account", () => {
  const defaults = {
    nodeSelector: { pool: 'a' },
    podLabels: { team: 'x' },
    serviceAccount: 'cloud',
    resources: { memory: '1Gi', limits: { cpu: '2' } },
  };
  const app = appWith(
    { nodeSelector: {}, podLabels: { tier: 'web' }, resources: { memory: '64Mi' } },
    { ...defaults, database: { topology: 'single', nodeSelector: { disk: 'ssd' } } },
  );
  const [web, cache] = app.services;
  assert.deepEqual(web?.placement, { podLabels: { team: 'x', tier: 'web' }, serviceAccount: 'cloud' });
  assert.deepEqual(web.resources, { memory: 2 ** 26, limits: { cpu: 2000 } });
  assert.deepEqual(cache?.placement?.nodeSelector, { pool: 'a' });
  assert.deepEqual(app.placement, { nodeSelector: { pool: 'a' }, podLabels: { team: 'x' } });
  assert.ok(app.database?.topology === 'single');
  assert.deepEqual(app.database.placement, { nodeSelector: { disk: 'ssd' }, podLabels: { team: 'x' } });
});

test('each platform names the keys that it does not use', () => {
  const app = appWith({
    image: 'web:1',
    port: 80,
    user: 33,
    workingDir: '/srv',
    nodeSelector: { pool: 'a' },
  });
  assert.deepEqual(notesForMachine(app), [
    'services.web: port, workingDir, user, nodeSelector apply only on Kubernetes; here an instance must listen on $PORT',
  ]);
  assert.match(
    notesForMachine(appWith({ volumes: { data: { path: '/data' } } })).join(),
    /\$HOLDFAST_VOLUME_NAME/,
  );
  assert.deepEqual(
    notesForMachine(appWith({ run: 'serve $HOLDFAST_VOLUME_DATA', volumes: { data: { path: '/data' } } })),
    [],
  );

  const notes = (cron: object): string[] =>
    notesForCluster(
      appFromData({
        name: 'blog',
        services: { web: { image: 'blog:1', run: 'serve' }, cron: { port: 'none', ...cron } },
      }),
    );
  assert.match(
    notes({ image: 'blog:1', run: 'tick' }).join('\n'),
    /^services.cron.run applies only on a machine.*`command`$/,
  );
  assert.deepEqual(notes({ image: 'blog:1', command: 'tick' }), []);
  assert.deepEqual(notes({ image: 'cron:1', run: 'tick' }), []);
  assert.match(
    notes({ image: 'cron:1', workingDir: 'tools' }).join(),
    /a relative path applies only on a machine/,
  );
});

test('a template inserts values as they are', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.string(), (text, value) => {
      const template = `${text.replaceAll('$', '$$$$')}\${A}`;
      assert.equal(
        expandTemplate(template, () => `${value}\${A}$$`),
        `${text}${value}\${A}$$`,
      );
    }),
  );
});

test('an env file is read with any line ending, comments, exports and quotes', async () => {
  const value = fc.stringMatching(/^[a-z $=#\\"\n]*$/);
  const entries = fc.dictionary(fc.stringMatching(/^[A-Z][A-Z_]{0,5}$/), value);
  await fc.assert(
    fc.property(
      entries,
      fc.constantFrom('\n', '\r\n', '\r'),
      fc.constantFrom('', 'export ', '  '),
      (variables, end, prefix) => {
        const lines = Object.entries(variables).map(
          ([name, text]) => `${prefix}${name}='${text}' # why\n\n# ${name}=other`,
        );
        assert.deepEqual(parseEnvFile(lines.join('\n').replaceAll('\n', end), 'app.env'), { ...variables });
      },
    ),
  );
  assert.deepEqual(parseEnvFile('A=one two\nB=\nC = "x"\nD=a#b\nE=a #b', 'app.env'), {
    A: 'one two',
    B: '',
    C: 'x',
    D: 'a#b',
    E: 'a',
  });
});

test('a line of an env file that is no assignment is refused by its number, without its text', () => {
  for (const line of ['hunter2', 'B="hunter2', 'B="a"hunter2', 'B: hunter2'])
    assert.throws(() => parseEnvFile(`A=1\n${line}\n`, 'app.env'), {
      message: /^app\.env:2: expected NAME=value(?!.*hunter2)/,
    });
});
