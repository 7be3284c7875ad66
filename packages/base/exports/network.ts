/** Addresses, HTTP requests and proxies. */
export { hostAndPort, inUrl, socketHost } from '../src/host-and-port.ts';
export { sendRequest, type HttpRequest } from '../src/http-request.ts';
export { checkedProxy, proxyFor } from '../src/proxy.ts';
export { connectionPool, ProxyFailure } from '../src/tunnel.ts';
export { retransmissions, unreachableEnds } from '../src/unreachable-hosts.ts';
