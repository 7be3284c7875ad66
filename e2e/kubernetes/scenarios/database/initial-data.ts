/** `database.initialData` on a cluster. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { parse } from 'yaml';
import { firstDeploymentImportsOnce, INITIAL_DATA, SCRIPTS } from '../../../machine/database/initial-data.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { APP_CHART_IMAGE, type Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';

const SERVER = "require('http').createServer((_, response) => response.end()).listen(process.env.PORT)";
const fileWith = (initialData: string): string => `name: shop
services:
  web: { image: localhost/community/login:1, command: ${JSON.stringify(`node -e "${SERVER}"`)}, instances: { min: 1 } }
database: { topology: single, ${initialData} }
`;

export function initialData(): void {
  let holdfast: Holdfast;
  before(async () => {
    holdfast = await sharedHoldfast.get();
  });

  it('a first deployment imports the start-up scripts once, before migrations and pods, and resumes after a failure', async () => {
    await using deployed = await DeployedFolder.create(
      holdfast,
      'initial',
      `${fileWith(INITIAL_DATA)}migrations: {}\n`,
    );
    const { folder, namespace } = deployed;
    for (const [name, text] of Object.entries(SCRIPTS)) await folder.write(name, text);
    await firstDeploymentImportsOnce(
      folder,
      (...words) => folder.run([...words, '--context', '.', '--namespace', namespace], 300_000),
      ['deploy'],
    );
  });

  it('with Helm, a new database waits for its initial data, and the notes and the App say how to import it', async () => {
    const file = fileWith('initialData: [init.sql]');
    await using app = await DeployedFolder.create(holdfast, 'initial-helm', file, {
      'init.sql': 'CREATE TABLE item (id INT PRIMARY KEY); INSERT INTO item VALUES (7);',
    });
    const helm = async (verb: string): Promise<string> => {
      const values = { ...(parse(file) as object), global: { holdfast: { image: APP_CHART_IMAGE } } };
      const args = [verb, 'shop', 'charts/app', `--namespace=${app.namespace}`];
      const { code, output } = await holdfast.helm('helm3', args, values);
      assert.equal(code, 0, output);
      return output;
    };
    assert.match(
      await helm('install'),
      /no service starts[^]*holdfast database import --initial-data --context/,
    );
    assert.match(
      await app.kubectl('get', 'app', 'shop', '-o', 'wide'),
      /holdfast database import --initial-data/,
    );
    assert.deepEqual(await app.select(['pods', '-l', 'holdfast.dev/service'], '.items[*].metadata.name'), []);

    await app.must('database', 'import', '--initial-data');
    await app.untilHealthy();
    await helm('upgrade');
    assert.equal(await app.stdout('database', 'shell', '-e', 'SELECT id FROM item'), 'id\n7\n');
  });
}
