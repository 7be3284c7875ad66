/** Brings an archive that is a folder of this machine into the backup's volume, which a new cluster has only empty. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { PassThrough, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { MANIFEST } from '@holdfast/backup';
import { isBucket } from '@holdfast/backup/options';
import { OperationError } from '@holdfast/base';
import { locationInPod } from '../../platform/objects/backup-objects.ts';
import { backupPod } from '../backup.ts';
import { requireExec } from '../database-access.ts';
import { runScript, type ExecScript } from '../run-script.ts';
import type { Waiter } from './restore-waits.ts';

/** The folder gets its name last, so an upload that is interrupted never counts as an archive. */
const UNPACK =
  'rm -rf "$1.upload" && mkdir -p "$1.upload" && tar -x --no-overwrite-dir -C "$1.upload" && sync -f "$1.upload"';
const COMMIT = 'mv -T "$1.upload" "$1"';

/** An archive that the volume has already is the one that counts. */
export async function uploadArchive(from: string, { cluster, target, progress }: Waiter): Promise<void> {
  const folder = resolve(target.cwd, from);
  if (isBucket(from) || !existsSync(join(folder, MANIFEST))) return;
  const { metadata: pod } = await backupPod(cluster);
  const run = async (script: string, stdin?: Readable): Promise<{ isDone: boolean; said: string }> => {
    const output = new PassThrough();
    const said = text(output);
    const exec: ExecScript = (whole, to) =>
      cluster.client.exec(
        { pod, container: 'backup', command: ['sh', '-c', whole, 'sh', locationInPod(from)] },
        to,
      );
    const streams = { ...(stdin && { stdin }), stdout: output, stderr: output, signal: target.interrupted };
    const code = await runScript(exec, { script }, streams)
      .catch(requireExec)
      .finally(() => output.end());
    return { isDone: code === 0, said: (await said).trim() };
  };
  if ((await run(`test -e "$1/${MANIFEST}"`)).isDone)
    return target.notify(`The backup's volume has an archive, which is used instead of ${folder}.`);
  progress(`copying ${folder} into the backup's volume`);
  // Otherwise macOS adds a file with the attributes of each one.
  const env = { ...target.env, COPYFILE_DISABLE: '1' };
  const tar = spawn('tar', ['-c', '-f', '-', '-C', folder, '.'], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = new Promise<unknown>((done) => tar.once('error', done).once('close', done));
  const complaint = text(tar.stderr);
  const unpacked = await run(UNPACK, tar.stdout).finally(() => tar.stdout.destroy());
  const last = unpacked.isDone && (await ended) === 0 ? await run(COMMIT) : { ...unpacked, isDone: false };
  if (!last.isDone)
    throw new OperationError(
      `${folder} could not be copied into the backup's volume: ${last.said || (await complaint)}`,
    );
  target.notify(`${folder} was copied into the backup's volume.`);
}
