/** A primary site on this machine, and its replica on a cluster. */
import { readFile } from 'node:fs/promises';
import { DeployedFolder } from '../../kubernetes/support/deployed-folder.ts';
import type { Holdfast } from '../../kubernetes/support/holdfast.ts';
import { S3Server, BUCKET } from '@holdfast/backup/testing/s3-server';
import { createSite, startPrimary, FOLLOW } from './sites.ts';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';

export interface TwoSites {
  readonly s3: S3Server;
  readonly machine: AppFolder;
  readonly cluster: DeployedFolder;
  /** The machine's URL. */
  readonly url: string;
  readonly follow: () => Promise<void>;
}

export async function machineAndCluster(
  holdfast: Holdfast,
  resources: AsyncDisposableStack,
): Promise<TwoSites> {
  const { kubeconfig } = holdfast.cluster;
  // Pods reach this machine at the address of the API server.
  const [, host = ''] = /https:\/\/([\d.]+):/.exec(await readFile(kubeconfig, 'utf8')) ?? [];
  const s3 = resources.use(await S3Server.start(host));
  const backup = { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint };
  const machine = resources.use(await createSite({ backup, host, env: s3.env }));
  const folder = resources.use(
    await createSite({
      backup: { ...backup, secret: 's3', site: {} },
      isCluster: true,
      env: { ...s3.env, KUBECONFIG: kubeconfig },
    }),
  );
  const cluster = new DeployedFolder(holdfast, folder, resources.use(await holdfast.namespace('site')).name);
  const url = await startPrimary(machine, folder);
  const follow = async (): Promise<void> => {
    await cluster.must(...FOLLOW);
    await folder.edit('site: {}', `site: { url: '${await cluster.url('shop')}' }`);
    await cluster.must('deploy');
  };
  return { s3, machine, cluster, url, follow };
}
