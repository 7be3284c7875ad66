/** Marks server-sent events, which never end by themselves, so that a drain does not wait for them. */

/** HAProxy's dump of a stream has no headers, but it has the priority. */
export const EVENT_STREAM_NICE = 1;

export const EVENT_STREAM_LINE = `  http-response set-nice ${EVENT_STREAM_NICE} if METH_GET { res.fhdr(content-type) -m beg text/event-stream }`;
