/** Moves a Compose project with Keycloak and a backend, which have a database each on one server, to the cluster. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { before, it } from 'node:test';
import { applicationImage } from '@holdfast/init/testing/application-images';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { Browsers, REALM } from './browsers.ts';

const VERSION = '26.5.5';
/** A timeout for Keycloak's start on a busy machine, in ms. */
const WITHIN = 900_000;

/** The backend is any program with a MariaDB client. */
const COMPOSE = `name: sso
services:
  keycloak:
    image: localhost/applications/keycloak:${VERSION}
    user: '1000'
    command: start --optimized --import-realm
    ports: ['80:8080']
    volumes: ['./realm.json:/opt/keycloak/data/import/shop-realm.json:ro']
    environment:
      KC_DB_URL: jdbc:mariadb://db:3306/keycloak
      KC_DB_USERNAME: kc
      KC_DB_PASSWORD: for-keycloak
      KC_HTTP_ENABLED: 'true'
      KC_HOSTNAME_STRICT: 'false'
    depends_on: [db]
  backend:
    image: localhost/holdfast-database:test
    user: '10001'
    entrypoint: [sleep, infinity]
    stop_grace_period: 1s
    environment: { DB_HOST: db, DB_NAME: orders, DB_USER: ann, DB_PASSWORD: for-the-backend }
  db:
    image: localhost/mariadb:11
    environment: { MARIADB_RANDOM_ROOT_PASSWORD: 1 }
    volumes: ['./init.sql:/docker-entrypoint-initdb.d/init.sql:ro']
`;

const FILES = {
  'compose.yaml': COMPOSE,
  'realm.json': JSON.stringify(REALM),
  'init.sql': `CREATE DATABASE keycloak;
CREATE USER kc IDENTIFIED BY 'for-keycloak';
GRANT ALL ON keycloak.* TO kc;
CREATE DATABASE orders;
CREATE USER ann IDENTIFIED BY 'for-the-backend';
GRANT ALL ON orders.* TO ann;
USE orders;
CREATE TABLE item (id INT PRIMARY KEY);
INSERT INTO item VALUES (7);
`,
};

export function fromCompose(resources: AsyncDisposableStack): void {
  let deployed: DeployedFolder;

  before(async () => {
    const image = await applicationImage('keycloak', VERSION);
    const holdfast = await sharedHoldfast.get();
    await holdfast.cluster.load([image]);
    deployed = resources.use(await DeployedFolder.create(holdfast, 'sso', '', FILES));
    await rm(join(deployed.folder.path, 'holdfast.yaml'));
  });

  it('users log in after init, secret import and deploy, without an edit', async () => {
    const { folder } = deployed;
    await folder.must('init');
    await deployed.must('secret', 'import');
    const { code, stdout, stderr } = await folder.run(
      ['deploy', '--context', '.', '--namespace', 'sso'],
      WITHIN,
    );
    assert.equal(code, 0, stdout + stderr);
    await using browsers = new Browsers(await deployed.url('sso'));
    await browsers.untilServed();
    await browsers.end();
    assert.deepEqual(browsers.problems, []);
  });

  it("the backend reads its own database, and not Keycloak's", async () => {
    const [pod = ''] = await deployed.select(
      ['pods', '-l', 'holdfast.dev/service=backend'],
      '.items[*].metadata.name',
    );
    const script = 'MYSQL_PWD=$DB_PASSWORD mariadb --skip-ssl -N -h $DB_HOST -u $DB_USER $DB_NAME -e "$0"';
    const asBackend = (sql: string): Promise<string> =>
      deployed.kubectl('exec', pod, '-c', 'backend', '--', 'sh', '-c', script, sql);
    assert.equal((await asBackend('SELECT id FROM item')).trim(), '7');
    const count = 'SELECT COUNT(*) > 0 AS found FROM keycloak.CREDENTIAL';
    assert.match(
      await deployed.stdout('database', 'shell', '--database', 'keycloak', '-e', count),
      /^found\s+1/,
    );
    await assert.rejects(asBackend(count), /denied/);
  });
}
