/** HAProxy's configuration syntax and its runtime socket, for the router and the database's checks. */
export { CommandRefused, RouterUnreachable, RuntimeSocket } from '../src/haproxy/runtime-socket.ts';
export {
  address,
  EXCLUSIVE_PORTS_LINE,
  quoted,
  token,
  UNUSED_HTTP_CLIENT_LINE,
} from '../src/haproxy/syntax.ts';
