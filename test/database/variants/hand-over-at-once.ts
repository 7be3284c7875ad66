/** A broken agent: it switches over while proxies still route new clients to its server. */
import { LedProxies } from '../../../src/database/agent/led-proxies.ts';

LedProxies.prototype.withdrawn = () => Promise.resolve();
