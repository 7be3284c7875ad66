import { test } from 'node:test';
import { accountsLife } from './declared-accounts.ts';

for (const topology of ['single', 'replication', 'galera'])
  test(`the declared accounts with topology ${topology}, through failovers and restores`, (t) =>
    accountsLife(t, topology, true));
