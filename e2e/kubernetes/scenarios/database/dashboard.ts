/** Incidents in the dashboard, on a cluster with Galera. */
import { it } from 'node:test';
import type { KubeObject } from '@holdfast/kube';
import { S3Server } from '@holdfast/backup/testing/s3-server';
import { FILES, goThroughIncidents, shopFile } from '../../../machine/dashboard/incidents.ts';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { killIn } from '../../support/pod-processes.ts';

export function dashboard(): void {
  it('incidents on a cluster are handled from the dashboard', async (t) => {
    const holdfast = await sharedHoldfast.get();
    await using s3 = await S3Server.start(holdfast.host);
    const file = shopFile({
      topology: 'galera',
      s3,
      web: {
        image: 'localhost/community/community:1',
        command: 'node /srv/server.cjs',
        files: { '/srv/server.cjs': { file: 'server.cjs' } },
      },
      notes: { image: 'localhost/notes:1' },
      driver: '/app/node_modules/mysql2/promise.js',
      backup: { secret: 's3' },
    });
    await using shop = await DeployedFolder.create(holdfast, 'dashboard', file, FILES);
    await shop.setSecret('s3', s3.env);
    await shop.must('deploy');
    await goThroughIncidents(t, {
      folder: shop.folder,
      url: await shop.url('shop'),
      s3,
      flags: ['--context', '.', '--namespace', shop.namespace],
      release: ['deploy'],
      async signal(server, signal) {
        await killIn(
          JSON.parse(await shop.kubectl('get', 'pod', server, '-o', 'json')) as KubeObject,
          '',
          signal,
        );
      },
    });
  });
}
