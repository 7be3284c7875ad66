/** A broken agent: it switches over while proxies still route new clients to its server. */
import { ProxyRoutes } from '../../src/agent/proxy-routes.ts';

ProxyRoutes.prototype.withdrawn = () => Promise.resolve();
