import { severalDatabases } from './several-databases.ts';

severalDatabases('replication');
