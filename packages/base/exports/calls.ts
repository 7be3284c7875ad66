/** Calls the methods of an object in another of Holdfast's processes. */
export { client, type Remote, type Transport } from '../src/calls/client.ts';
export { httpListener, listenOnSocket, overHttp } from '../src/calls/http.ts';
export { OtherRelease } from '../src/calls/messages.ts';
export { only, serve } from '../src/calls/serve.ts';
