/** Serves a `BackupServer` within its agent's API. */
import type { HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { Hono } from 'hono';
import { httpListener } from '../../base/calls/http.ts';
import { only, serve } from '../../base/calls/serve.ts';
import { MEMBER_HEADER } from '../agent/member-client.ts';
import type { BackupServer } from './backup-server.ts';

const METHODS = [
  'follow',
  'bridge',
  'readEvents',
  'base',
  'baseResult',
  'omitted',
  'isMigrating',
  'digest',
  'stage',
  'commit',
  'discard',
  'describe',
] as const;

const MAX_CALL_BYTES = 16 * 1024;

/** The caller must have authenticated the client, whose requests are then trusted. */
export function backupApi(server: BackupServer): Hono<{ Bindings: HttpBindings }> {
  const calls = { ...only(server, METHODS), ...only(server.site, ['fence', 'position', 'apply']) };
  const listener = httpListener(serve(calls, MAX_CALL_BYTES));
  return new Hono<{ Bindings: HttpBindings }>().post('/call', ({ env: { incoming, outgoing } }) => {
    listener(incoming, outgoing.setHeader(MEMBER_HEADER, server.id));
    return RESPONSE_ALREADY_SENT;
  });
}
