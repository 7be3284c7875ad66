import { severalDatabases } from './several-databases.ts';

severalDatabases('galera');
