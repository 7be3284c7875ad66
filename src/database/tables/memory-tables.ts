import type { ServerSession } from '../replication/server-session.ts';

/** Called on a replica whose SQL thread has stopped with this error, before the thread is started again. */
export async function tolerateMemoryTable(_session: ServerSession, _error: string): Promise<void> {}
