/**
 * A private disk whose power a test can cut. It then keeps what was synced, and loses what was still in memory. This
 * needs root.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Issues EXT4_IOC_SHUTDOWN without flushing anything, not even the journal. */
const SHUT_DOWN = `open(my $disk, "<", $ARGV[0]) or die $!;
  my $how = pack("L", 2);
  defined(ioctl($disk, 0x8004587d, $how)) or die $!;`;

export class OwnDisk implements AsyncDisposable {
  /** Where its files are. */
  readonly folder: string;
  readonly #place: string;
  readonly #image: string;

  private constructor(place: string) {
    this.#place = place;
    this.#image = join(place, 'image');
    this.folder = join(place, 'disk');
  }

  static async create(megabytes: number): Promise<OwnDisk> {
    const disk = new OwnDisk(await mkdtemp(join(tmpdir(), 'holdfast-disk-')));
    await mkdir(disk.folder);
    execFileSync('truncate', [`--size=${megabytes}M`, disk.#image]);
    execFileSync('mkfs.ext4', ['-q', disk.#image]);
    disk.#mount();
    return disk;
  }

  /** Returns the reason why no such disk can be created here, if there is one. */
  static async obstacle(): Promise<string | undefined> {
    try {
      await (await OwnDisk.create(8))[Symbol.asyncDispose]();
      return undefined;
    } catch {
      return 'this user may not mount disks';
    }
  }

  /** Flushes everything that was written so far. */
  sync(): void {
    execFileSync('sync', ['--file-system', this.folder]);
  }

  /** Makes all further writes fail. */
  cutPower(): void {
    execFileSync('perl', ['-e', SHUT_DOWN, this.folder]);
  }

  /** Remounts the disk as after a reboot. It waits for killed processes to close their files. */
  startAgain(): void {
    const script = 'for _ in $(seq 300); do umount "$0" 2>/dev/null && exit; sleep 0.1; done; umount "$0"';
    execFileSync('sh', ['-c', script, this.folder]);
    this.#mount();
  }

  #mount(): void {
    execFileSync('mount', ['-o', 'loop', this.#image, this.folder]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    spawnSync('umount', ['--lazy', this.folder]);
    await rm(this.#place, { recursive: true, force: true });
  }
}
