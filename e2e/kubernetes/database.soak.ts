/** The database's topologies, faults and commands, with a node for each server. */
import { activity } from './scenarios/database/activity.ts';
import { dashboard } from './scenarios/database/dashboard.ts';
import { dumps } from './scenarios/database/dumps.ts';
import { galera } from './scenarios/database/galera.ts';
import { history } from './scenarios/database/history.ts';
import { initialData } from './scenarios/database/initial-data.ts';
import { missingZone } from './scenarios/database/missing-zone.ts';
import { movingIn } from './scenarios/database/moving-in.ts';
import { replication } from './scenarios/database/replication.ts';
import { series } from './scenarios/database/series.ts';
import { settings } from './scenarios/database/settings.ts';
import { storageFaults } from './scenarios/database/storage-faults.ts';
import { journey } from './support/journey.ts';

journey(
  { nodes: 3 },
  { dumps, 'storage-faults': storageFaults, 'missing-zone': missingZone, replication, galera },
  { settings, series, 'initial-data': initialData, 'moving-in': movingIn, activity, history, dashboard },
);
