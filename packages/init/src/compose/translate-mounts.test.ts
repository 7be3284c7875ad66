import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DB, project, translate, WEB } from '../../test/compose-projects.ts';

test('a mounted file that the service could write to is named as read-only', async () => {
  const volumes = [
    './a:/app/.env',
    './a:/app/b.ini:ro',
    './b:/etc/nginx/nginx.conf',
    './a:/etc/nginx/blocked.conf',
    './sentinel.conf:/etc/redis/sentinel.conf',
  ];
  const { said } = await translate({
    ...project({ web: { ...WEB, volumes } }),
    a: '',
    b: 'events {}',
    'sentinel.conf': 'port 26379',
  });
  assert.deepEqual(said.match(/\S+(?= is now read-only)/g), [
    '/app/.env',
    '/etc/nginx/blocked.conf',
    '/etc/redis/sentinel.conf',
  ]);
});

test('a small folder that another container fills stays shared', async () => {
  const { at } = await translate({
    ...project({
      web: { ...WEB, volumes: ['./certs:/etc/nginx/certs:ro'] },
      renew: { image: 'a/renew', volumes: ['./certs:/out'] },
    }),
    'certs/a.crt': '',
  });
  assert.deepEqual(
    [at('services.web.volumes'), at('services.web.files')],
    [{ certs: { path: '/etc/nginx/certs' } }, undefined],
  );
});

test("a mounted hosts file does not hide the services' names, and the host's time zone is named", async () => {
  const volumes = ['./hosts:/etc/hosts:ro', '/etc/localtime:/etc/localtime:ro'];
  const { at, said } = await translate({ ...project({ web: { ...WEB, volumes } }), hosts: '' });
  assert.equal(at('services.web.files'), undefined);
  assert.match(said, /set TZ in `env`[^]*\/etc\/hosts is left out/);
});

test('a container that only holds a volume is left out', async () => {
  const { at } = await translate(
    project({
      web: WEB,
      data: { image: 'alpine', volumes: ['/var/lib/mysql'] },
      db: { ...DB, volumes_from: ['data'] },
    }),
  );
  assert.equal(at('services.data'), undefined);
});
