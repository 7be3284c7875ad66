/** Generates HAProxy's configuration from a router's spec. Pure. */
export { isRouterCookie } from '../src/router/config/assigned-cookie.ts';
export { PREVIEW_HEADER } from '../src/router/config/canary-lines.ts';
export { haproxyArguments } from '../src/router/config/haproxy-config.ts';
export { OUTCOMES } from '../src/router/config/latency-lines.ts';
export {
  bypassPath,
  DEFAULT_PAGE,
  DEFAULT_RETRY_AFTER,
  withBypass,
} from '../src/router/config/maintenance-lines.ts';
export { PRIVATE_PATHS_FILE, privatePatterns } from '../src/router/config/private-paths.ts';
export {
  hasStickySessions,
  isBalanced,
  isSticky,
  keepsUsers,
  type BackendSpec,
  type RouterSpec,
  type ServerSpec,
  type VersionSplit,
} from '../src/router/config/router-spec.ts';
