/** What the scenarios of backups share. */
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import { ENDLESS_SERVICE } from '../../../machine/operations/quiet-maintenance.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { DeployedFolder } from '../../support/deployed-folder.ts';
import { Shared, sharedHoldfast } from '../../support/journey.ts';
import { NOTES } from '../../support/small-app.ts';

/** The shop's maintenance page. */
export const PAGE = '<h1>Zurück um 12 Uhr</h1>\n';
/** The command that deploys the shop. */
export const DEPLOY = ['deploy', '--values', 'port.yaml'];

export class Shop extends DeployedFolder {
  async sql(text: string): Promise<string> {
    return (await this.stdout('database', 'shell', '-e', text)).split('\n')[1] ?? '';
  }

  ids(): Promise<string> {
    return this.sql('SELECT GROUP_CONCAT(id ORDER BY id) FROM orders');
  }
}

function fileOf(s3: S3Server): string {
  const worker = { image: NOTES.image, command: 'sleep 600', port: 'none', stop: '1s' };
  const spec = {
    name: 'shop',
    testing: true,
    services: {
      web: {
        ...NOTES,
        instances: { min: 1 },
        env: { TOKEN: { generate: 16 } },
        envFrom: [{ file: 'vars.env' }],
      },
      chat: {
        image: NOTES.image,
        command: `node -e "${ENDLESS_SERVICE}"`,
        instances: { min: 1 },
        stop: '1s',
      },
      mailer: {
        ...worker,
        instances: { min: 1, max: 2, cpu: '80%' },
        resources: { cpu: '50m' },
      },
    },
    routes: { '/': 'web', '/chat': 'chat' },
    jobs: { report: { service: 'web', command: 'true', schedule: '@yearly' } },
    router: { instances: 2 },
    smoke: [{ path: '/ready', status: 204 }],
    database: { topology: 'single', memory: '32Mi' },
    backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint, region: 'us-east-1', secret: 's3' },
    maintenance: { page: { file: 'page.html' } },
  };
  return Object.entries(spec)
    .map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`)
    .join('');
}

/** A shop with a worker, a job and an empty database, which is backed up to S3. */
export const shopInS3 = new Shared(async (resources) => {
  const holdfast = await sharedHoldfast.get();
  const s3 = resources.use(await S3Server.start(holdfast.host));
  const { name } = resources.use(await holdfast.namespace('backed-up'));
  const files = {
    'page.html': PAGE,
    'vars.env': 'MAIL_PASSWORD=5eCret\n',
    'port.yaml': 'router: { service: NodePort, nodePort: 30481 }\n',
  };
  const env = { ...s3.env, KUBECONFIG: holdfast.cluster.kubeconfig };
  const shop = new Shop(holdfast, resources.use(await AppFolder.create(fileOf(s3), { files, env })), name);
  await shop.setSecret('s3', s3.env);
  await shop.must(...DEPLOY);
  await shop.untilHealthy('backup');
  return { s3, shop };
});
