/** The volumes' part of the backup process by itself, for `volumes.ts`. It tells its parent how recent the files are, on request. */
import type { Installation } from '@holdfast/backup';
import { Archive, openStore, VolumeKeeper, type LogArchiver } from '@holdfast/backup/testing';
import { LocalVolume } from '@holdfast/backup/volumes';

const [root = '', to = '', endpoint = ''] = process.argv.slice(2);
const settings = { to, endpoint, volumes: [{ name: 'uploads', perInstance: false, stops: [] }] };
const volumes = { list: async () => ['uploads'], open: async () => new LocalVolume(root) };
const keeper = new VolumeKeeper(
  {
    archive: new Archive(await openStore(settings, process.env), { identities: [], recipients: [] }),
    archiver: { head: {}, flush: () => undefined } as unknown as LogArchiver,
    installation: { settings, volumes } as unknown as Installation,
    log: (text) => void process.stderr.write(`${text}\n`),
    now: Date.now,
  },
  { known: undefined },
);
const over = new AbortController();
process.on('message', () => process.send?.(keeper.facts?.lastRound ?? 0));
process.once('disconnect', () => over.abort());
await keeper.run(over.signal);
