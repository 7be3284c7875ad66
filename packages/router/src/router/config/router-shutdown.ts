/**
 * Graceful shutdown of a router. It keeps serving for a while, and tells each client with its next response to
 * reconnect elsewhere. The worker is not stopped during that time, because a stopping worker drops its stick tables
 * after a few seconds and gets no more updates, while clients keep idle connections for longer.
 *
 * The shutdown flag is a server in a backend that gets no requests. It is put into maintenance to signal the shutdown.
 */
/** No service can have this name. */
export const SHUTDOWN_BACKEND = 'holdfast_end';
const FLAG_SERVER = 'stays';

/** The condition that the router is not shutting down. */
export const NOT_SHUTTING_DOWN = `{ srv_is_up(${SHUTDOWN_BACKEND}/${FLAG_SERVER}) }`;

/** Tells the worker that it has no successor and that its clients should reconnect elsewhere. */
export const SHUTDOWN_COMMAND = `set server ${SHUTDOWN_BACKEND}/${FLAG_SERVER} state maint`;

/** The condition that this worker is stopping because another has replaced it. */
export const HAS_SUCCESSOR = `{ stopping } ${NOT_SHUTTING_DOWN}`;

/** A frontend rule. An HTTP/2 client does not see it, and is only notified when the worker stops. A WebSocket needs its own header. */
export const CLOSE_ON_SHUTDOWN_LINE = `  http-after-response set-header Connection close unless ${NOT_SHUTTING_DOWN} || { status 101 }`;

/** @param ends whether the router is shutting down, so that a worker that starts during the shutdown knows it too */
export function shutdownSection(ends: boolean): string[] {
  return [`backend ${SHUTDOWN_BACKEND}`, `  server ${FLAG_SERVER} 127.0.0.1:1${ends ? ' disabled' : ''}`, ''];
}
