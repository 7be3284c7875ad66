/** An application with a shared volume and a per-instance one, on a cluster of its own. */
import { FILE_SERVER, filesAt } from '../../machine/backup/file-server.ts';
import { until } from '@holdfast/testing/until';
import { DeployedFolder, WITHIN } from './deployed-folder.ts';
import type { Holdfast } from './holdfast.ts';

/** Holdfast does not know the user of `web`, just as it would not know the `USER` of an image. */
function blogFile(more: string): string {
  const service = (variable: string): string => `
    image: localhost/community/login:1
    command: node /srv/files.cjs ${variable}
    files: { /srv/files.cjs: { file: ./files.cjs } }
    stop: 1s`;
  return `name: blog
services:
  web:${service('HOLDFAST_VOLUME_UPLOADS')}
    podPatch: { securityContext: { runAsUser: 33 } }
    instances: { min: 1 }
    volumes: { uploads: { path: /uploads, size: 1Gi } }
  cache:${service('HOLDFAST_VOLUME_DATA')}
    user: 999
    runAsRoot: true
    instances: { min: 1, max: 1 }
    volumes: { data: { path: /data, size: 1Gi, perInstance: true } }
routes: { /: web, /cache: cache }
router: { instances: 1 }
${more}
`;
}

export class Blog extends DeployedFolder {
  /** @param more further lines of its file */
  static async in(holdfast: Holdfast, namespace: string, more = ''): Promise<Blog> {
    const { folder } = await DeployedFolder.create(holdfast, namespace, blogFile(more), {
      'files.cjs': FILE_SERVER,
    });
    const blog = new Blog(holdfast, folder, namespace);
    await blog.kubectl(
      'label',
      '--overwrite',
      `namespace/${namespace}`,
      'pod-security.kubernetes.io/enforce=baseline',
    );
    return blog;
  }

  async until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    await until(what, WITHIN, isSo);
  }

  async send(path: string, method = 'GET'): Promise<string> {
    let files: string | undefined;
    await this.until(`${path} responds`, async () => {
      // This machine reaches Services through one node, which a test may kill.
      const hosts = await this.kubectl(
        'get',
        'pods',
        '-l',
        'app.kubernetes.io/name=router',
        '--sort-by=.metadata.creationTimestamp',
        '-o',
        'jsonpath={.items[*].status.podIP}',
      );
      files = await filesAt(`http://${hosts.split(' ').at(-1)}:8080${path}`, method).catch(() => undefined);
      return files !== undefined;
    });
    return files ?? '';
  }

  /** Returns the files of both volumes. */
  async files(): Promise<string[]> {
    return [await this.send('/'), await this.send('/cache/')];
  }
}
