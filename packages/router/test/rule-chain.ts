/**
 * The reference for the map of routes: a configuration that tries one rule after the other, as earlier releases did.
 * It is slow with many routes, but each line is easy to check.
 */
import { listed } from '@holdfast/base/text';
import {
  hostLines,
  IS_OWN_HOST,
  isHost,
  pathLines,
  SLASHES,
} from '../src/router/config/request-conditions.ts';
import { routeRules, type RouteRule } from '../src/router/config/route-map.ts';
import type { RouterSpec } from '../src/router/config/router-spec.ts';

const NOT_FOUND = 'http-request return status 404 content-type text/plain string';
const isRule = (index: number): string => `{ var(txn.route) -m int ${index} }`;

/** Returns a frontend on the spec's port and its backends, to be appended to another configuration. */
export function ruleChain(spec: RouterSpec): string {
  const rules = routeRules(spec);
  const what = spec.routes.some(({ host }) => host !== undefined) ? 'host and path' : 'path';
  return [
    'frontend chain',
    `bind ${spec.host}:${spec.port}`,
    ...hostLines(spec),
    ...rules.flatMap(choiceLines),
    ...rules.flatMap(responseLines),
    ...rules.flatMap((rule, index) =>
      'service' in rule ? `use_backend chain_${rule.service} if ${isRule(index)}` : [],
    ),
    'default_backend chain_none',
    ...spec.backends.flatMap(({ service, servers }) => [
      `backend chain_${service}`,
      ...rules.flatMap(stripLines),
      'http-request set-header Host %[var(txn.named_host)] if { var(txn.named_host) -m found }',
      ...servers.map(({ name, host, port }) => `server ${name} ${host}:${port}`),
    ]),
    'backend chain_none',
    `${NOT_FOUND} "No service has this ${what}.\\n"`,
    '',
  ].join('\n');
}

function choiceLines(rule: RouteRule, index: number): string[] {
  const conditions = [
    '!{ var(txn.route) -m found }',
    ...(rule.host === undefined ? [] : [isHost(rule.host)]),
    ...(rule.isForOwnHost === true ? [IS_OWN_HOST] : []),
    `route_${index}`,
  ];
  return [
    ...pathLines(`route_${index}`, rule, 'path'),
    `http-request set-var(txn.route) int(${index}) if ${conditions.join(' ')}`,
  ];
}

function responseLines(rule: RouteRule, index: number): string[] {
  if ('hosts' in rule) {
    const text = `This path has different routes for ${listed(rule.hosts)}. Name the host in X-Forwarded-Host.`;
    return [`${NOT_FOUND} "${text}\\n" if ${isRule(index)}`];
  }
  if (!('to' in rule)) return [];
  const to = rule.to.replaceAll('%', '%%');
  const { length } = rule.path;
  const redirect = `http-request redirect code ${rule.status} location`;
  return [
    `${redirect} ${to}%[pathq,bytes(${length})] if ${isRule(index)} { path -m len ${length} }`,
    `${redirect} ${to.replace(/\/$/, '')}/'%[pathq,bytes(${length}),regsub("^${SLASHES}","")]' if ${isRule(index)}`,
  ];
}

function stripLines(rule: RouteRule, index: number): string[] {
  if (!('service' in rule) || rule.stripPrefix !== true) return [];
  return [
    `http-request set-header X-Forwarded-Prefix ${rule.path} if ${isRule(index)}`,
    `http-request replace-path '^.{${rule.path.length}}/?(.*)$' '/\\1' if ${isRule(index)}`,
  ];
}
