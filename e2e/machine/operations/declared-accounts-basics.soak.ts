import { test } from 'node:test';
import { accountsLife } from './declared-accounts.ts';

test('the declared accounts of a single server', (t) => accountsLife(t, 'single', false));
