import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DB, project, translate } from '../../test/compose-projects.ts';

function app(ports: readonly string[], more: object = {}): object {
  return { image: 'a/app', ports, ...more };
}

test('a port that speaks TLS is published as TCP, however the project shows that', async () => {
  const conf = { volumes: ['./a.conf:/etc/a.conf:ro'] };
  const cases: [port: number, service: object, files?: Record<string, string>][] = [
    [443, {}],
    [8443, {}],
    [81, conf, { 'a.conf': 'server { listen [::]:81 http2 ssl; }' }],
    [81, conf, { 'a.conf': '<VirtualHost *:81>\nSSLEngine on\n</VirtualHost>' }],
    [
      81,
      { build: '.' },
      { Dockerfile: 'FROM nginx\nCOPY a.conf /etc/nginx/conf.d/', 'a.conf': 'listen 81 ssl;' },
    ],
    [81, conf, { 'a.conf': ':81 {\n  tls internal\n}' }],
    [5001, { environment: { ASPNETCORE_URLS: 'https://+:5001' } }],
    [5001, { environment: { KC_HTTPS_PORT: '5001' } }],
    [5001, { environment: { SERVER_SSL_ENABLED: 'true' } }],
    [5001, { command: 'uvicorn app --ssl-certfile a.pem' }],
    [5001, { healthcheck: { test: 'curl -k https://localhost:5001' } }],
    [5001, { build: '.' }, { Dockerfile: 'FROM node', 'a.js': 'https.createServer(options)' }],
  ];
  for (const [port, service, files] of cases) {
    const { at, said } = await translate({
      ...project({ web: app([`8000:${port}`], service), db: DB }),
      ...files,
    });
    assert.deepEqual(
      [at('services.web.port'), at('services.web.protocol'), at('services.web.publish'), at('routes')],
      [port, 'tcp', 8000, undefined],
      JSON.stringify(service),
    );
    assert.match(said, /web.ports: \d+ speaks TLS/);
  }
});

test('a port that is configured as plain HTTP is routed, whatever its number', async () => {
  const { at } = await translate({
    ...project({ web: app(['8000:443'], { volumes: ['./a.conf:/etc/a.conf:ro'] }) }),
    'a.conf': 'listen 443;\n# listen 443 ssl;',
  });
  assert.deepEqual(at('routes'), { '/': 'web' });
});

test('a service behind a TLS proxy gets no route that would bypass the proxy', async () => {
  const { at } = await translate(
    project({ proxy: app(['443:443']), api: { image: 'a/api', expose: [3000] } }),
  );
  assert.deepEqual([at('routes'), at('services.api.protocol')], [undefined, 'tcp']);
});

test('each published port stays reachable: in a range, at random, twice, on the host, or without HTTP', async () => {
  const { at, said } = await translate(
    project({
      web: app(['8080-8081:80']),
      second: app(['8080-8081:80']),
      range: app(['7000-7001:6000-6001', '20000-20100:20000-20100', '53:53/udp']),
      random: app(['3000']),
      unset: app(['${NONE}:3000']),
      broker: app(['1883:1883', '1884:1883']),
      host: { image: 'a/app', network_mode: 'host', environment: { PORT: '4000' } },
      cache: { image: 'redis', ports: ['6379:6379'] },
    }),
  );
  assert.deepEqual(
    ['second', 'range', 'random', 'unset', 'broker', 'host', 'cache'].map((name) =>
      at(`services.${name}.publish`),
    ),
    [8081, 7000, 3000, 3001, 1883, 4000, undefined],
  );
  assert.deepEqual(at('services.range.ports'), { 'port-6001': { port: 6001, publish: 7001 } });
  for (const part of [
    '20000-20100 is left out',
    '53/udp is left out',
    '1884 is left out',
    '6379 is open only',
  ])
    assert.ok(said.includes(part), part);
});

test('the route / leads to where users started, and a note names the choice', async () => {
  const cases: Record<string, object>[] = [
    { app: app(['3000:3000']), first: app(['80:8000']) },
    { app: app(['3000:3000']), first: { image: 'nginx', ports: ['8000:80'], depends_on: ['app'] } },
    { users: app(['3001:3001']), first: app(['3000:3000'], { environment: { USERS: 'http://users:3001' } }) },
    { web: app(['127.0.0.1:3001:80']), first: app(['3000:3000']) },
  ];
  for (const services of cases) {
    const { at, said } = await translate(project(services));
    assert.deepEqual(at('routes'), { '/': 'first' });
    assert.match(said, /first: gets the route \/, rather than/);
  }
  const { at } = await translate(project({ web: { image: 'nginx' }, first: app(['3000']) }));
  assert.deepEqual(at('routes'), { '/': 'first' });
});

test("the main port is the one that users reached, and not a debugger's or the image's", async () => {
  const { at } = await translate(
    project({
      api: app(['5005:5005', '8080:8080']),
      web: { image: 'nginx', ports: ['81:81'], expose: [80] },
    }),
  );
  assert.deepEqual([at('services.api.port'), at('services.web.port')], [8080, 81]);
});

test("services keep the ports on which a configuration in the proxy's image calls them", async () => {
  const { at } = await translate({
    ...project({ proxy: { build: '.', ports: ['80:80'] }, api: { image: 'a/api' }, ui: { image: 'a/ui' } }),
    Dockerfile: 'FROM nginx\nCOPY conf /etc/nginx/conf.d',
    'conf/a.conf': 'proxy_pass http://api:8081/;\nproxy_pass http://ui/;\n# proxy_pass http://ui:3000;',
  });
  assert.deepEqual([at('services.api.port'), at('services.ui.port')], [8081, 80]);
});

test('the rules of a proxy that asks Docker become routes, unless it guarded the service', async () => {
  const rule = (text: string, ...more: string[]): object => ({
    image: 'a/app',
    labels: [
      `traefik.http.routers.a.rule=${text}`,
      'traefik.http.services.a.loadbalancer.server.port=81',
      ...more,
    ],
  });
  const { at, said } = await translate(
    project({
      traefik: {
        image: 'traefik:3',
        ports: ['80:80'],
        volumes: ['/var/run/docker.sock:/var/run/docker.sock'],
      },
      admin: rule('Host(`admin.example`)', 'traefik.http.routers.a.middlewares=basic-auth'),
      api: rule('Host(`shop.example`) && PathPrefix(`/api`)'),
      shop: { image: 'nginx', environment: { VIRTUAL_HOST: 'shop.example' } },
    }),
  );
  assert.deepEqual(at('routes'), { '/': 'shop', 'shop.example/api': 'api', 'shop.example/': 'shop' });
  assert.deepEqual([at('services.traefik'), at('services.api.port')], [undefined, 81]);
  assert.match(said, /admin: gets no route/);
});

test('a second server is probed on the port that it listens on', async () => {
  for (const port of [{ environment: { MYSQL_TCP_PORT: '3307' } }, { command: '--port=3307' }]) {
    const { at } = await translate(project({ web: app(['80']), db: DB, other: { image: 'mysql', ...port } }));
    assert.equal(at('services.other.port'), 3307);
  }
});
