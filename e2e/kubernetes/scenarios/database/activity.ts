/** `database top`, `kill` and `queries` on a cluster. */
import { readFile } from 'node:fs/promises';
import { before, it } from 'node:test';
import {
  blockerIsShownAndEnded,
  droppedIndexIsTraced,
  shopFile,
  slowCanaryNamesItsStatement,
  type Shop,
} from '../../../machine/support/activity.ts';
import { buildImages } from '../../support/cluster.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { loadWithFile } from '../../support/more-tags.ts';

const PROCESS = { image: 'localhost/community/login:querying', command: 'node login/main.ts' };

export function activity(resources: AsyncDisposableStack): void {
  let shop: Shop;

  before(async () => {
    const holdfast = await sharedHoldfast.get();
    const text = await readFile(
      new URL('../../../../packages/testing/fixtures/querying.ts', import.meta.url),
      'utf8',
    );
    await loadWithFile(holdfast.cluster, (await buildImages()).login, 'querying', {
      path: 'app/examples/community/login/main.ts',
      text,
    });
    const deployed = resources.use(
      await DeployedFolder.create(holdfast, 'activity', shopFile('replication', PROCESS)),
    );
    await deployed.must('deploy');
    await deployed.untilHealthy('database');
    const { folder, namespace } = deployed;
    shop = {
      url: await deployed.url('shop'),
      run: (...words) => folder.run([...words, '--context', '.', '--namespace', namespace], 600_000),
      release: (release) =>
        folder
          .write('holdfast.yaml', shopFile('replication', PROCESS, release))
          .then(() => shop.run('deploy')),
      show: (output) => {
        if (process.env['SHOW_OUTPUT']) console.log(output);
      },
    };
  });

  it('a blocker is shown and ended', () => blockerIsShownAndEnded(shop));

  it('a dropped index is traced to its statement', () => droppedIndexIsTraced(shop));

  it('a slow canary names its statement, although its pod is gone', () => slowCanaryNamesItsStatement(shop));
}
