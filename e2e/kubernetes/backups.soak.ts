/** Backups and restores of databases and volumes, maintenance, and a second site. */
import { inAVolume } from './scenarios/backups/in-a-volume.ts';
import { inS3 } from './scenarios/backups/in-s3.ts';
import { newVolumes } from './scenarios/backups/new-volumes.ts';
import { operations } from './scenarios/backups/operations.ts';
import { readme } from './scenarios/backups/readme.ts';
import { siteExample } from './scenarios/backups/site-example.ts';
import { siteMove } from './scenarios/backups/site-move.ts';
import { volumeBackup } from './scenarios/backups/volume-backup.ts';
import { volumeChanges } from './scenarios/backups/volume-changes.ts';
import { volumeClaims } from './scenarios/backups/volume-claims.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 2 },
  { 'in-s3': inS3, operations },
  {
    'in-a-volume': inAVolume,
    readme,
    'new-volumes': newVolumes,
    'volume-claims': volumeClaims,
    'volume-changes': volumeChanges,
    'volume-backup': volumeBackup,
    'site-move': siteMove,
    'site-example': siteExample,
  },
);
