/** Starts a fresh implementation of docs/internals/session-handoff-protocol.md, without a table. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fixture } from '@holdfast/testing/programs';
import type { Target } from './target.ts';

const START_MS = 120_000;
const token = 'a token of the conformance suite';

export interface StartedTarget extends Target {
  readonly tokenFile: string;
}

/** Returns the command for a service in `packages/sessions/test/fixtures`. */
export function service(name: string): string {
  return `${process.execPath} ${fixture(`sessions/test/fixtures/${name}`)}`;
}

/** @param command must print `{"http":PORT,"session":PORT}` as its first line on stderr */
export async function startTarget(command: string): Promise<StartedTarget> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-conformance-'));
  const file = join(folder, 'token');
  await writeFile(file, token, { mode: 0o600 });
  const [program = '', ...args] = command.split(' ');
  const child = spawn(program, args, {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: {
      PATH: process.env['PATH'] ?? '',
      INSTANCE: 'notes-1',
      HOST: '127.0.0.1',
      PORT: '0',
      HOLDFAST_SESSION_PORT: '0',
      HOLDFAST_SESSION_TOKEN_FILE: file,
      HOLDFAST_SESSION_KEY: 'header:x-user',
    },
  });
  const ended = once(child, 'exit');
  const dispose = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
    await rm(folder, { recursive: true, force: true });
  };
  try {
    const errors = createInterface(child.stderr);
    const [line] = (await once(errors, 'line', { signal: AbortSignal.timeout(START_MS) })) as [string];
    const ports = JSON.parse(line) as { readonly http: number; readonly session: number };
    return {
      url: `http://127.0.0.1:${ports.session}`,
      http: `http://127.0.0.1:${ports.http}`,
      token,
      tokenFile: file,
      id: 'notes-1',
      [Symbol.asyncDispose]: dispose,
    };
  } catch (error) {
    await dispose();
    throw error;
  }
}
