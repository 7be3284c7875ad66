/** `database.initialData` on a cluster. */
import { test } from 'node:test';
import { firstDeploymentImportsOnce, INITIAL_DATA, SCRIPTS } from '../database/initial-data.ts';
import { DeployedFolder } from './support/deployed-folder.ts';
import { startHoldfast } from './support/holdfast.ts';

test('a first deployment imports the start-up scripts once, before migrations and pods, and resumes after a failure', async () => {
  await using holdfast = await startHoldfast();
  const server = "require('http').createServer((_, response) => response.end()).listen(process.env.PORT)";
  const file = `name: shop
services:
  web: { image: localhost/community/login:1, command: ${JSON.stringify(`node -e "${server}"`)}, instances: { min: 1 } }
database: { topology: single, ${INITIAL_DATA} }
migrations: {}
`;
  await using deployed = await DeployedFolder.create(holdfast, 'initial', file);
  const { folder, namespace } = deployed;
  for (const [name, text] of Object.entries(SCRIPTS)) await folder.write(name, text);
  await firstDeploymentImportsOnce(
    folder,
    (...words) => folder.run([...words, '--context', '.', '--namespace', namespace], 300_000),
    ['deploy'],
  );
});
