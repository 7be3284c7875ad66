/** The volumes' part of the backup process by itself, for `volumes.ts`. It tells its parent how recent the files are, on request. */
import { Archive } from '../packages/backup/src/archive/archive.ts';
import type { LogArchiver } from '../packages/backup/src/archiver/log-archiver.ts';
import { VolumeKeeper } from '../packages/backup/src/archiver/volume-keeper.ts';
import type { Installation } from '../packages/backup/src/installation.ts';
import { openStore } from '../packages/backup/src/store/open-store.ts';
import { LocalVolume } from '../packages/backup/src/volumes/files/local-volume.ts';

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
