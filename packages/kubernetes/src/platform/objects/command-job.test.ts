import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, IMAGES, podTemplates } from '../../../test/simulation/rendered.ts';
import { renderedObjects } from './rendered-objects.ts';
import { commandSetOf, migrationCommand } from './command-job.ts';

const COMMAND = 'python manage.py migrate';

interface Container {
  readonly image: string;
  readonly command?: readonly string[];
  readonly env: readonly { readonly name: string; readonly valueFrom?: { readonly secretKeyRef?: object } }[];
}

function setOf(spec: object): string | undefined {
  const app = appFromData(spec);
  const command = migrationCommand(app);
  return command && commandSetOf(app, command);
}

test('a migration command runs in a service’s image and environment, with the migrator’s account', () => {
  const app = appFromData({ ...FULL, migrations: { run: COMMAND, service: 'pages' } });
  const templates = podTemplates(renderedObjects(app, { namespace: 'team', images: IMAGES }));
  const [job = assert.fail('no Job')] = [...templates].filter(([name]) => name.startsWith('Job '));
  const [container] = (job[1].spec as unknown as { containers: Container[] }).containers;
  assert.deepEqual([container?.image, container?.command], ['pages:1', ['/bin/sh', '-c', COMMAND]]);
  const url = container?.env.find(({ name }) => name === 'DATABASE_URL');
  assert.deepEqual(url?.valueFrom?.secretKeyRef, { name: 'shop-urls', key: 'migrator.proxy' });
  assert.ok(container?.env.some(({ name }) => name === 'TOKEN'));
  const login = templates.get('Deployment shop-login')?.spec as unknown as { initContainers: object[] };
  assert.ok(!JSON.stringify(login.initContainers).includes('wait-for-migrations'));
});

test('a command runs again for a new image or command, and for nothing else', () => {
  const set = (migrations: object, over: object = {}): string | undefined =>
    setOf({ ...FULL, migrations, ...over });
  const first = set({ run: COMMAND });
  const login = { ...FULL.services.login, image: 'login:2' };
  assert.notEqual(set({ run: COMMAND }, { services: { ...FULL.services, login } }), first);
  assert.notEqual(set({ run: `${COMMAND} --fake` }), first);
  const pages = { ...FULL.services.pages, image: 'pages:2' };
  assert.equal(set({ run: COMMAND }, { services: { ...FULL.services, pages } }), first);
  assert.equal(set({ run: COMMAND, image: 'migrations:1' }), undefined, 'files win');
});

test('a Job has a deadline only with migrations.timeout, and another limit makes another Job', () => {
  const spec = (limit: object): object => ({ ...FULL, migrations: { run: COMMAND, ...limit } });
  const deadline = (limit: object): unknown => {
    const objects = renderedObjects(appFromData(spec(limit)), { namespace: 'team', images: IMAGES });
    return valueAt(
      objects.find(({ kind }) => kind === 'Job'),
      'spec',
      'activeDeadlineSeconds',
    );
  };
  assert.deepEqual([deadline({}), deadline({ timeout: '10m' })], [undefined, 600]);
  assert.notEqual(setOf(spec({ timeout: '10m' })), setOf(spec({ timeout: '1h' })));
});

test('a service that opts out of the database variables gets new pods without them, and so does its Job', () => {
  const rendered = (keys: object): { names: string[]; revision: unknown } => {
    const services = { web: { image: 'web:1', ...keys } };
    const app = appFromData({
      name: 'shop',
      services,
      database: { topology: 'single' },
      migrations: { run: COMMAND },
    });
    const pods = [...podTemplates(renderedObjects(app, { namespace: 'team', images: IMAGES }))]
      .filter(([name]) => name.startsWith('Job ') || name === 'Deployment shop-web')
      .map(([, pod]) => pod);
    const env = pods.flatMap((pod) => valueAt(pod, 'spec', 'containers', '0', 'env') as Container['env']);
    const names = env.map(({ name }) => name).filter((name) => /^DATABASE_(URL|HOST)$/.test(name));
    return { names, revision: pods.map((pod) => valueAt(pod, 'metadata', 'annotations')) };
  };
  const usual = rendered({});
  const optedOut = rendered({ databaseVariables: 'url' });
  assert.deepEqual(usual.names, ['DATABASE_URL', 'DATABASE_HOST', 'DATABASE_URL', 'DATABASE_HOST']);
  assert.deepEqual(optedOut.names, ['DATABASE_URL', 'DATABASE_URL']);
  assert.notDeepEqual(optedOut.revision, usual.revision);
  assert.deepEqual(rendered({ databaseVariables: 'all' }), usual);
});
