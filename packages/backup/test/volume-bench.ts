/** A real folder as a volume, directly or behind an agent's API, with an archive in memory. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after } from 'node:test';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { Archive } from '../src/archive/archive.ts';
import { identityOf } from '../src/archive/keys.ts';
import type { Work } from '../src/restore/work.ts';
import { LocalVolume } from '../src/volumes/files/local-volume.ts';
import { remoteVolume } from '../src/volumes/files/remote-volume.ts';
import { volumeServer } from '../src/volumes/files/volume-api.ts';
import type { BackedUpVolume, VolumeFiles, Volumes } from '../src/volumes/files/volume-files.ts';
import { removeTree } from '../src/volumes/files/write-folder.ts';
import { planVolumes } from '../src/volumes/plan-volumes.ts';
import { VolumeRestore } from '../src/volumes/restore-volumes.ts';
import { listSnapshots } from '../src/volumes/snapshots/snapshots.ts';
import { takeSnapshot, type TakenSnapshot } from '../src/volumes/snapshots/take-snapshot.ts';
import { MemoryStore } from './made-up-log.ts';

export const temporary: string = fs.mkdtempSync(join(tmpdir(), 'holdfast-volumes-'));
after(() => removeTree(Buffer.from(temporary)));

export const VOLUMES: BackedUpVolume[] = [{ name: 'files', perInstance: false, stops: [] }];
const { signal } = new AbortController();
export const certificate: string = makeGroupCertificate();

export async function listening(files: VolumeFiles): Promise<{ port: number } & AsyncDisposable> {
  const server = volumeServer(files, certificate).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return { port, [Symbol.asyncDispose]: async () => server.close().closeAllConnections() };
}

export async function throughAgent(files: VolumeFiles): Promise<VolumeFiles> {
  const agent = await listening(files);
  return remoteVolume({ host: '127.0.0.1', port: agent.port, certificate, signal }, agent);
}

/** It records its requests, and `onRequest` can delay them or make them fail. */
class FaultyStore extends MemoryStore {
  readonly requests: string[] = [];
  onRequest: (request: string) => Promise<void> | void = () => undefined;

  async #note(request: string): Promise<void> {
    this.requests.push(request);
    await this.onRequest(request);
  }

  override async create(...[name, content]: Parameters<MemoryStore['create']>): Promise<boolean> {
    await this.#note(`create ${name}`);
    return super.create(name, content);
  }

  override async read(name: string): ReturnType<MemoryStore['read']> {
    await this.#note(`read ${name}`);
    return super.read(name);
  }

  override async has(name: string): Promise<boolean> {
    await this.#note(`has ${name}`);
    return super.has(name);
  }

  override async *list(folder: string, after?: string): AsyncGenerator<string> {
    await this.#note(`list ${folder}`);
    yield* super.list(folder, after);
  }

  override async remove(name: string): Promise<void> {
    await this.#note(`remove ${name}`);
    return super.remove(name);
  }
}

/** One volume and its archive. The archive's clock is a minute ahead of the wall clock. */
export class Bench {
  readonly folder: string = fs.mkdtempSync(join(temporary, 'volume-'));
  readonly store: FaultyStore = new FaultyStore();
  archive: Archive = new Archive(this.store, { identities: [identityOf('seed')], recipients: [] });
  readonly warnings: string[] = [];
  readonly reads: string[] = [];
  scans = 0;
  /** Is called when a file has been opened for a snapshot. */
  onRead: (path: string) => Promise<void> | void = () => undefined;
  readonly work: Work;
  /** By how many ms the archive's clock is ahead. */
  ahead = 60_000;
  #last = 0;

  constructor(reach = (files: VolumeFiles): Promise<VolumeFiles> => Promise.resolve(files)) {
    const seen = async (path: string): Promise<void> => {
      this.reads.push(path);
      await this.onRead(path);
    };
    const counted = (): number => (this.scans += 1);
    class Watched extends LocalVolume {
      override scan(query: Parameters<LocalVolume['scan']>[0]): ReturnType<LocalVolume['scan']> {
        counted();
        return super.scan(query);
      }

      override async read(query: Parameters<LocalVolume['read']>[0]): ReturnType<LocalVolume['read']> {
        const content = await super.read(query);
        if (query.tree === 'live') await seen(query.path);
        return content;
      }
    }
    const volumes: Pick<Volumes, 'list' | 'open'> = {
      list: async () => ['files'],
      open: () => reach(new Watched(this.folder)),
    };
    const installation = { settings: { volumes: VOLUMES }, volumes } as unknown as Work['installation'];
    this.work = { installation, progress: () => undefined, warn: (text) => this.warnings.push(text), signal };
  }

  now = (): number => (this.#last = Math.max(this.#last + 1, Date.now() + this.ahead));

  write(path: string, content: string | Buffer, mode = 0o644): void {
    fs.mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    fs.writeFileSync(join(this.folder, path), content, { mode });
  }

  read = (path: string): string => fs.readFileSync(join(this.folder, path), 'utf8');
  names = (): string[] => fs.readdirSync(this.folder);
  chunks = (): string[] => [...this.store.objects.keys()].filter((name) => name.startsWith('chunks/'));

  async snapshot(repairs = false): Promise<TakenSnapshot> {
    const { archive, work, now } = this;
    const previous = (await listSnapshots(archive)).get('files')?.at(-1);
    this.reads.length = 0;
    return takeSnapshot(work.installation.volumes, {
      ...work,
      archive,
      volume: 'files',
      previous,
      repairs,
      now,
    });
  }

  /** Restores exactly one snapshot. */
  async begin({ time }: { readonly time: number }, isUndoable = true): Promise<VolumeRestore> {
    const plan = await planVolumes(this.archive, time, this.work);
    const restored = plan.restored.map((choice) => ({ ...choice, later: [] }));
    return new VolumeRestore(this.archive, { ...plan, restored, time, isUndoable }, this.work);
  }

  /** @returns what undoes it */
  async restore(
    to: { readonly time: number },
    meanwhile?: () => void,
    isUndoable = true,
  ): Promise<{ time: number }> {
    await using restore = await this.begin(to, isUndoable);
    await restore.stage();
    meanwhile?.();
    await restore.prepareSwap();
    await restore.swap();
    const undo = this.now();
    await restore.finish({ undo, continues: true });
    return { time: undo };
  }
}

/** Describes a tree with tools that share no code with Holdfast. */
export function described(folder: string, format = '%p %y %m %U:%G %T@ -> %l'): string {
  const script = `find . -mindepth 1 -printf '${format}\\0' | sort -z; find . -type f -print0 | sort -z | xargs -0 -r sha256sum`;
  const text = execFileSync('sh', ['-c', script], {
    cwd: folder,
    encoding: 'latin1',
    env: { ...process.env, LC_ALL: 'C' },
  });
  return text.replaceAll(/(\.\d{3})\d{7} /g, '$1 ').replaceAll('\0', '\n');
}
