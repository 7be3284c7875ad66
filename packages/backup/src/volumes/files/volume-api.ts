/** Serves the files of a volume to the backup pod. Both sides authenticate with the database's certificate. */
import { createServer, type Server } from 'node:https';
import { json } from 'node:stream/consumers';
import { httpListener, only, serve } from '@holdfast/base/calls';
import { withoutGarbage } from '@holdfast/base/files';
import { groupTls } from '@holdfast/mariadb-ha/accounts';
import { PLAIN_METHODS, type VolumeCalls } from './remote-volume.ts';
import type { VolumeFiles } from './volume-files.ts';

/** A path and a link's target have up to 4 KiB each, and six times that in JSON. */
const MAX_CALL_BYTES = 64 * 1024;

export function volumeServer(files: VolumeFiles, certificate: string): Server {
  const calls: VolumeCalls = {
    ...only(files, [...PLAIN_METHODS, 'stat', 'unstage', 'reuse', 'closeFolder']),
    scan: async (query, known) => files.scan({ ...query, known: (await json(known)) as string[] }),
    async read(query) {
      const content = await files.read(query);
      return typeof content === 'string' ? content : withoutGarbage(content);
    },
    stage: (entry, content) => files.stage(entry, content && withoutGarbage(content)),
    close: () => files[Symbol.asyncDispose](),
  };
  const options = { ...groupTls(certificate), requestCert: true, rejectUnauthorized: true };
  // A large file arrives as one request, and a connection that is closed while idle could fail the next one.
  const limits = { requestTimeout: 0, keepAliveTimeout: 0 };
  return createServer({ ...options, ...limits }, httpListener(serve(calls, MAX_CALL_BYTES)));
}
