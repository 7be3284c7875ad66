/** The files of a volume behind its agent, which `volume-api.ts` serves. */
import { Agent } from 'node:https';
import { Readable } from 'node:stream';
import { messageOf, OperationError } from '@holdfast/base';
import { client, only, overHttp } from '@holdfast/base/calls';
import { printable } from '@holdfast/base/text';
import { groupTls } from '@holdfast/mariadb-ha/accounts';
import type { FileEntry } from './file-entry.ts';
import type { ScannedPiece } from './pieces.ts';
import type { ScanQuery, VolumeFiles } from './volume-files.ts';

export interface AgentAddress {
  readonly host: string;
  readonly port: number;
  readonly certificate: string;
  readonly signal: AbortSignal;
}

export interface VolumeCalls extends Omit<VolumeFiles, 'scan' | typeof Symbol.asyncDispose> {
  /** @param known is the JSON of `ScanQuery.known`, which can exceed the size limit of a call */
  scan(query: ScanQuery, known: AsyncIterable<Uint8Array>): Promise<AsyncIterable<ScannedPiece>>;
  close(): PromiseLike<void>;
}

/** The methods that both sides pass on as they are. */
export const PLAIN_METHODS = [
  'watchState',
  'isSwapping',
  'beginRestore',
  'beginMirror',
  'swap',
  'endSwap',
  'replacedFolder',
  'removeReplaced',
] as const;

/** @param held is disposed last */
export function remoteVolume(
  { host, port, certificate, signal }: AgentAddress,
  held: AsyncDisposable,
): VolumeFiles {
  const agent = new Agent({ ...groupTls(certificate), keepAlive: true });
  const calls = client<VolumeCalls>(overHttp({ protocol: 'https:', host, port, agent }), signal);
  return {
    ...only(calls, PLAIN_METHODS),
    async *scan({ known = [], ...query }) {
      try {
        yield* await calls.scan(query, Readable.from([Buffer.from(JSON.stringify(known))]));
      } catch (error) {
        // The message may have a file's name.
        throw new OperationError(`its agent could not list it: ${printable(messageOf(error))}`);
      }
    },
    stat: ({ tree, path }) => calls.stat({ tree, path }),
    read: ({ tree, path, size }) => calls.read({ tree, path, size }),
    unstage: (entry) => calls.unstage(withoutChunks(entry)),
    reuse: (entry) => calls.reuse(withoutChunks(entry)),
    stage: (entry, content) => calls.stage(withoutChunks(entry), content),
    closeFolder: (entry) => calls.closeFolder(withoutChunks(entry)),
    async [Symbol.asyncDispose]() {
      // An agent that cannot be reached cleans up when it is stopped.
      await calls.close().catch(() => undefined);
      agent.destroy();
      await held[Symbol.asyncDispose]();
    },
  };
}

/** The agent has no use for the chunks, of which a large file has too many for a call. */
function withoutChunks(entry: FileEntry): FileEntry {
  return { ...entry, chunks: [] };
}
