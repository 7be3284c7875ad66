import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { haproxyArguments, haproxyConfig } from './haproxy-config.ts';
import { freedList } from './router-maps.ts';
import type { BackendSpec, RouterSpec } from './router-spec.ts';
import { ASKED_SERVER_LINE } from './skew-protection.ts';

const login: BackendSpec = {
  service: 'login',
  readyPath: '/ready',
  stateful: { key: { kind: 'header', name: 'x-user' }, idleMs: 900_000 },
  servers: [
    { name: 'login-1', id: 7, host: '127.0.0.1', port: 9_001, state: 'ready' },
    { name: 'login-2', id: 8, host: '::1', port: 9_002, state: 'drain' },
  ],
};
const web: BackendSpec = {
  service: 'web',
  readyPath: '/up',
  servers: [{ name: 'web-1', id: 1, host: '127.0.0.1', port: 9_003, state: 'drain' }],
};
const spec: RouterSpec = {
  generation: 'g-1',
  host: '127.0.0.1',
  port: 8_080,
  sockets: { runtime: '/run/app/r.sock', peer: '/run/app/p.sock', next: '/run/app/n.sock' },
  routes: [{ path: '/login', service: 'login' }],
  backends: [login, web],
};

/** Returns the lines of a section, without their indentation. */
function section(config: string, head: string): string[] {
  const lines = config.split('\n');
  const start = lines.indexOf(head);
  assert.notEqual(start, -1, head);
  return lines.slice(start + 1, lines.indexOf('', start)).map((line) => line.trim());
}

test('every server of a stateful service has weight 0, so that balancing has no candidate', () => {
  const servers = section(haproxyConfig(spec), 'backend login').filter((line) => line.startsWith('server '));
  assert.equal(servers.length, 3);
  for (const line of servers) assert.match(line, / weight 0\b/);
  assert.equal(servers[2], 'server holdfast_next "unix@/run/app/n.sock" id 2147483647 weight 0');
  assert.match(servers[0] ?? '', /^server login-1 127\.0\.0\.1:9001 id 7 /);
  assert.match(servers[1] ?? '', /^server login-2 \[::1\]:9002 id 8 /);
});

test('with handoff there are no sticky sessions, and another instance takes requests that the owner refuses', () => {
  const stateful = { key: { kind: 'header', name: 'x-user' }, idleMs: 900_000, pins: false } as const;
  const lines = section(haproxyConfig({ ...spec, backends: [{ ...login, stateful }, web] }), 'backend login');
  assert.doesNotMatch(lines.join('\n'), /stick/);
  for (const line of ['retries 3', 'retry-on conn-failure', 'option redispatch 1'])
    assert.ok(lines.includes(line), line);
  const instances = lines.filter((line) => line.startsWith('server login-'));
  assert.equal(instances.length, 2);
  for (const line of instances) assert.doesNotMatch(line, /weight|disabled/);
});

test('a stateless service evaluates nothing about users, and only read-only requests are retried', () => {
  const config = haproxyConfig(spec);
  const web = section(config, 'backend web').join('\n');
  assert.doesNotMatch(web.replace(ASKED_SERVER_LINE.trim(), ''), /stick|use-server %|req\./);
  assert.match(web, /^retry-on conn-failure empty-response$/m);
  const login = section(config, 'backend login').join('\n');
  assert.match(login, /^retry-on empty-response$/m);
  assert.doesNotMatch(login, /redispatch/);
  for (const lines of [web, login]) assert.match(lines, /^http-request disable-l7-retry unless METH_GET$/m);
  assert.match(section(config, 'backend web').at(-2) ?? '', /^server web-1 .* disabled$/);
});

test('only stateful services need the socket that carries stick tables across a reload', () => {
  assert.match(haproxyConfig(spec), /^peers holdfast_peers$/m);
  assert.doesNotMatch(haproxyConfig({ ...spec, routes: [], backends: [web] }), /peers/);
});

test('a request waits for the stick-table sync before it follows the map', () => {
  const login = section(haproxyConfig(spec), 'backend login');
  const wait = login.findIndex((line) => line.startsWith('http-request lua.wait-for-pins if !may_follow '));
  const follow = login.findIndex((line) => line.startsWith('http-request set-var(txn.follows) '));
  assert.ok(wait !== -1 && wait < follow);
  assert.match(login[follow] ?? '', / if is_new !\{ var\(txn\.version_number\) -m found \} may_follow$/);
  assert.deepEqual(
    login.filter((line) => line.startsWith('acl may_follow ')),
    ['acl may_follow srv_is_up(holdfast_pins/known)', 'acl may_follow var(txn.fresh) -m found'],
  );
  const uses = login.filter((line) => /^(use-server .*map_ip|http-request set-var\(txn\.ended\))/.test(line));
  assert.equal(uses.length, 19, 'the flag, the owner in both maps, and 16 spare owners');
  for (const line of uses) assert.match(line, / if \{ var\(txn\.follows\) -m found \}/);
});

test('a stopping worker stores no stick-table entries, and forwards everything to the next one', () => {
  const login = section(haproxyConfig(spec), 'backend login');
  const match = login.find((line) => line.startsWith('stick match '));
  assert.match(match ?? '', / \|\| \{ stopping \} \{ srv_is_up\(holdfast_end\/stays\) \}$/, 'nor uses any');
  assert.ok(login.some((line) => /^http-request set-var\(txn\.ended\) .* !\{ stopping \}$/.test(line)));
  for (const lines of [login, section(haproxyConfig(spec), 'backend web')]) {
    const [first] = lines.filter((line) => line.startsWith('use-server '));
    assert.equal(first, 'use-server holdfast_next if { stopping } { srv_is_up(holdfast_end/stays) }');
    assert.ok(lines.includes('server holdfast_next "unix@/run/app/n.sock" id 2147483647 weight 0'));
  }
  assert.match(haproxyConfig(spec), /^ *bind "unix@\/run\/app\/n\.sock"$/m);
});

test('only a user without an entry, or with an ended one, gets a new sticky session', () => {
  const login = section(haproxyConfig(spec), 'backend login');
  assert.deepEqual(
    login.filter((line) => line.startsWith('acl is_new ')),
    [
      'acl is_new var(txn.pin),table_server_id(login) -m int 0',
      'acl is_new var(txn.pin),table_gpt0(login),set-var(txn.flag) -m int eq 1',
    ],
  );
  assert.ok(login.includes('stick store-response var(txn.pin) if { var(txn.ended) -m int gt 1 }'));
});

test('a response ends a sticky session with a header or by deleting the key cookie', () => {
  const ending = (backend: BackendSpec): string[] =>
    haproxyConfig({ ...spec, backends: [backend] }).match(/^.*Holdfast-Session.*$/gm) ?? [];
  const [byHeader = '', takenOff] = ending(login);
  assert.equal(
    byHeader.trim(),
    'http-response set-var(txn.ended) int(1) if { res.fhdr(Holdfast-Session) -i ended }',
  );
  assert.equal(takenOff?.trim(), 'http-response del-header Holdfast-Session if { var(txn.ended) -m int 1 }');
  const key = { kind: 'cookie', name: 'sid', assign: true } as const;
  const [byCookie = ''] = ending({ ...login, stateful: { key, idleMs: 1_000 } });
  assert.ok(byCookie.startsWith(`${byHeader} || { res.fhdr(set-cookie) -m reg '^ *sid *=`), byCookie);
  for (const backend of [web, handingOver]) assert.deepEqual(ending(backend), []);
});

test('a request that any instance can take waits for one, unless the worker is stopping', () => {
  const line = 'http-request lua.wait-for-instance if { nbsrv eq 0 } !{ stopping }';
  assert.ok(section(haproxyConfig(spec), 'backend web').includes(line));
  assert.ok(!section(haproxyConfig(spec), 'backend login').includes(line));
  const config = haproxyConfig({ ...spec, backends: [handingOver] });
  assert.ok(section(config, 'backend login').includes(line));
  assert.match(config, /^ *lua-load wait-for-instance\.lua$/m);
});

test('only services with sticky sessions need the sync script', () => {
  assert.match(haproxyConfig(spec), /^ *lua-load wait-for-pins\.lua$/m);
  assert.deepEqual(section(haproxyConfig(spec), 'backend holdfast_pins').length, 1);
  assert.doesNotMatch(haproxyConfig({ ...spec, routes: [], backends: [web] }), /wait-for-pins|holdfast_pins/);
});

test('a router with peers drains its clients at shutdown, by command or from its configuration', () => {
  const self = { name: 'router-a', host: '10.0.0.1', port: 1_024 };
  const fleet = { self, others: [] };
  const leave =
    'http-after-response set-header Connection close unless { srv_is_up(holdfast_end/stays) } || { status 101 }';
  assert.ok(section(haproxyConfig({ ...spec, fleet }), 'frontend holdfast_in').includes(leave));
  assert.ok(
    !section(haproxyConfig(spec), 'frontend holdfast_in').includes(leave),
    'with one there is no elsewhere',
  );
  const server = 'server stays 127.0.0.1:1';
  assert.deepEqual(section(haproxyConfig(spec), 'backend holdfast_end'), [server]);
  assert.deepEqual(section(haproxyConfig({ ...spec, fleet, ends: true }), 'backend holdfast_end'), [
    `${server} disabled`,
  ]);
});

const handingOver: BackendSpec = {
  ...login,
  stateful: { key: { kind: 'header', name: 'x-user' }, idleMs: 1_000, pins: false },
};

test('a service with handoff has no sticky sessions and none of their machinery', () => {
  const config = haproxyConfig({ ...spec, backends: [handingOver] });
  assert.doesNotMatch(config, /peers|wait-for-pins|txn\.follows/);
  assert.doesNotMatch(section(config, 'backend login').join('\n'), /stick/);
  assert.match(config, /^ *use-server .*map_ip\(login\.map\)\] if TRUE /m);
  assert.match(haproxyConfig(spec), /stick-table/);
});

test('a stopping worker forwards all users of a service with handoff to the next one', () => {
  const config = haproxyConfig({ ...spec, backends: [handingOver] });
  const [first] = section(config, 'backend login').filter((line) => line.startsWith('use-server '));
  assert.equal(first, 'use-server holdfast_next if { stopping } { srv_is_up(holdfast_end/stays) }');
  assert.doesNotMatch(config, /holdfast_pins/);
  assert.match(config, /^ *bind "unix@\/run\/app\/n\.sock"$/m);
});

test('peers know each other by name and address', () => {
  const peer = (name: string, host: string) => ({ name, host, port: 1_024 });
  const fleet = { self: peer('router-a', '10.0.0.1'), others: [peer('router-b', 'fd00::2')] };
  assert.deepEqual(section(haproxyConfig({ ...spec, fleet }), 'peers holdfast_peers'), [
    'peer router-a 10.0.0.1:1024',
    'peer router-b [fd00::2]:1024',
  ]);
  assert.deepEqual(haproxyArguments('/f', 'router-a'), [
    '-W',
    '-dMglobal',
    '-S',
    'unix@master.sock,mode,600',
    '-f',
    '/f',
    '-L',
    'router-a',
  ]);
});

test('routers with peers can ignore stick-table entries, and detect dead nodes', () => {
  const self = { name: 'router-a', host: '10.0.0.1', port: 1_024 };
  const shared = haproxyConfig({ ...spec, fleet: { self, others: [] } });
  assert.match(
    section(shared, 'backend login').join('\n'),
    /^acl is_new .*,table_server_id\(login\) -m int -f login\.freed$/m,
  );
  assert.ok(section(shared, 'defaults').includes('option srvtcpka'));
  assert.doesNotMatch(haproxyConfig(spec), /freed|srvtcpka/);
  assert.equal(freedList([]), '0\n', 'a user without a pin goes to the owner');
  assert.equal(freedList([7, 8]), '0\n7\n8\n');
});

test('without a catch-all route, other paths get 404', () => {
  assert.match(haproxyConfig(spec), /default_backend holdfast_no_route/);
  const all = haproxyConfig({ ...spec, routes: [...spec.routes, { path: '/', service: 'web' }] });
  assert.match(all, /default_backend web/);
});

test('paths with spaces, quotes and variables are written so that HAProxy reads them as they are', () => {
  const config = haproxyConfig({
    ...spec,
    sockets: { runtime: `/a b/"c"/$HOME/it's\\r`, peer: '/p', next: '/n' },
  });
  assert.match(config, /stats socket "\/a b\/\\"c\\"\/\\\$HOME\/it's\\\\r" mode 600/);
});

test('names and texts that HAProxy would misread are rejected', () => {
  const bad: readonly RouterSpec[] = [
    { ...spec, generation: 'a\tb' },
    { ...spec, host: '127.0.0.1 ssl' },
    { ...spec, backends: [{ ...login, service: 'lo gin' }] },
    { ...spec, backends: [{ ...login, stateful: { key: { kind: 'header', name: 'x),y' }, idleMs: 1 } }] },
    { ...spec, backends: [{ ...web, servers: [{ name: '', id: 1, host: 'h', port: 1, state: 'ready' }] }] },
    { ...spec, routes: [{ path: '/x', service: 'a b' }] },
    ...['/x\r', '/x\n/y web', '/x web', '/x|y'].map((path) => ({
      ...spec,
      routes: [{ path, service: 'login' }],
    })),
    { ...spec, routes: [{ host: 'a.example\nb', path: '/', service: 'login' }] },
    { ...spec, redirects: [{ path: '/', to: '/a|b', status: 301 }] },
  ];
  for (const each of bad) assert.throws(() => haproxyConfig(each), UserError, JSON.stringify(each));
});

test('more routes, hosts and redirects change only the map, and a single route needs none', () => {
  const configOf = (count: number): string => {
    const hosts = Array.from({ length: count }, (_, n) => `site-${n}.example`);
    const routes = hosts.flatMap((host) => [
      { host, path: '/login', service: 'login', stripPrefix: true } as const,
      { host: `*.${host}`, path: '/', service: 'web' },
    ]);
    const redirects = hosts.map((host) => ({ path: `/${host}`, to: `https://${host}`, status: 301 }));
    return haproxyConfig({ ...spec, routes, redirects });
  };
  const few = configOf(1);
  const many = configOf(100);
  const mapName = /\w+\.routes/g;
  assert.notEqual(many, few);
  assert.equal(many.replaceAll(mapName, ''), few.replaceAll(mapName, ''));
  assert.doesNotMatch(
    haproxyConfig({ ...spec, routes: [{ path: '/', service: 'web' }] }),
    /use_backend (?!holdfast_assets )/,
  );
  assert.doesNotMatch(haproxyConfig(spec), /txn\.(host|route|path|rate|log)|holdfast_redirect/);
});

test('idle connections are kept longer behind load balancers, and no other timeout closes them earlier', () => {
  const timesOf = (isProxied: boolean): number[] => {
    const lines = section(haproxyConfig({ ...spec, isProxied }), 'defaults');
    return ['http-keep-alive', 'client'].map((name) => {
      const line = lines.find((candidate) => candidate.startsWith(`timeout ${name} `)) ?? assert.fail(name);
      const [, number, unit] = /(\d+)([sm])$/.exec(line) ?? [];
      return Number(number) * (unit === 'm' ? 60 : 1);
    });
  };
  const [idle = 0, client = 0] = timesOf(true);
  assert.ok(idle > 600 && client > idle, `${idle} s, ${client} s`);
  assert.deepEqual(timesOf(false), [75, 600]);
});
