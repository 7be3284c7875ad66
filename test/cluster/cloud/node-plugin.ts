/**
 * `node-plugin.ts NODE ZONE FOLDER`: the node's half of both CSI drivers, which runs in the node's namespaces. A disk is a file in
 * FOLDER with XFS on it, and a share is a folder there. The field numbers are those of the CSI specification.
 */
import { execFile } from 'node:child_process';
import { mkdir, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DISK_DRIVER, SHARE_DRIVER, ZONE_LABEL } from './drivers.ts';
import { field, serve, type Fields, type Method } from './grpc.ts';

const [node = '', zone = '', folder = ''] = process.argv.slice(2);
const REGISTRY = '/var/lib/kubelet/plugins_registry';
const CAPABILITIES = { stage: 1, expand: 3 };

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

const volumeOf = (request: Fields): string => join(folder, request.get(1) ?? '');
const isMounted = (path: string): Promise<boolean> =>
  run('mountpoint', path).then(
    () => true,
    () => false,
  );

async function mount(source: string, target = '', options: string): Promise<Buffer[]> {
  await mkdir(target, { recursive: true });
  if (!(await isMounted(target))) await run('mount', '-o', options, source, target);
  return [];
}

async function unmount(target = ''): Promise<Buffer[]> {
  if (await isMounted(target)) await run('umount', target);
  await rmdir(target).catch(() => undefined);
  return [];
}

/** XFS can grow without CAP_SYS_RESOURCE, unlike ext4. It gets ext4's `lost+found`, which MariaDB would take for a schema. */
async function stage(request: Fields): Promise<Buffer[]> {
  const disk = volumeOf(request);
  const target = request.get(3) ?? '';
  if (await isMounted(target)) return [];
  if ((await run('losetup', '--associated', disk)) !== '')
    throw new Error('another node has mounted this disk');
  const isNew = await run('blkid', '--probe', disk).then(
    () => false,
    () => true,
  );
  if (isNew) await run('mkfs.xfs', '-q', disk);
  await mount(disk, target, 'loop');
  if (isNew) await mkdir(join(target, 'lost+found'), { mode: 0o700 });
  return [];
}

async function expand(request: Fields): Promise<Buffer[]> {
  const device = await run('losetup', '--noheadings', '--output=NAME', '--associated', volumeOf(request));
  await run('losetup', '--set-capacity', device);
  await run('xfs_growfs', request.get(4) ?? request.get(2) ?? '');
  return [];
}

function serveDriver(driver: string, capabilities: number[], methods: Record<string, Method>): void {
  serve(join(REGISTRY, `${driver}.sock`), {
    GetInfo: () => [field(1, 'CSIPlugin'), field(2, driver), field(4, '1.0.0')],
    NotifyRegistrationStatus: () => [],
    NodeGetInfo: () => [field(1, node), field(3, [field(1, [field(1, ZONE_LABEL), field(2, zone)])])],
    NodeGetCapabilities: () => capabilities.map((type) => field(1, [field(1, [field(1, type)])])),
    NodeUnpublishVolume: (request) => unmount(request.get(2)),
    ...methods,
  });
}

function publish(source: string, request: Fields): Promise<Buffer[]> {
  return mount(source, request.get(4), request.get(6) === '1' ? 'bind,ro' : 'bind');
}

await mkdir(REGISTRY, { recursive: true });
serveDriver(DISK_DRIVER, Object.values(CAPABILITIES), {
  NodeStageVolume: stage,
  NodeUnstageVolume: (request) => unmount(request.get(2)),
  NodePublishVolume: (request) => publish(request.get(3) ?? '', request),
  NodeExpandVolume: expand,
});
serveDriver(SHARE_DRIVER, [], { NodePublishVolume: (request) => publish(volumeOf(request), request) });
