import { severalDatabases } from './several-databases.ts';

severalDatabases('single');
