/**
 * The lines that send some users to a service's new version. They are in the configuration only during a canary.
 *
 * A stateful service's owner table divides its users. A stateless service's users get a random cookie, which is hashed to
 * a slot in the same way. A second cookie records that a user has moved, so a router that is still at an earlier step
 * does not send them back. A browser moves when it loads a page, and its assets come from the version of that page.
 * A client that keeps no cookies is a new user with each request.
 */
import { token } from '@holdfast/base/haproxy';
import { CLIENT_GROUPS, PREVIEW_MARK, SLOTS, slotsOfShare } from '@holdfast/sessions/protocol';
import { keyLines } from './key-lines.ts';
import { ASSET_ACL_LINES, IS_ASSET, IS_PAGE } from './request-kinds.ts';
import { HAS_SUCCESSOR } from './router-shutdown.ts';
import type { BackendSpec, CanarySpec, RouterSpec } from './router-spec.ts';

export const PREVIEW_HEADER = 'Holdfast-Preview';

const USER_COOKIE = 'holdfast.user';
const ATTRIBUTES = 'Path=/; HttpOnly; SameSite=Lax';
const isSet = (name: string): string => `{ var(txn.${name}) -m found }`;
const IS_NEW = isSet('canary');
const HAS_USER = `{ req.cook(${USER_COOKIE}) -m found }`;

const KIND_LINES = [
  ...ASSET_ACL_LINES,
  `  http-request set-var(txn.page) bool(true) if ${IS_PAGE}`,
  `  http-request set-var(txn.asset) bool(true) if ${IS_ASSET}`,
];
/** The browser withholds the user's cookies from such a request, and new ones would overwrite them. */
const IS_CROSS_SITE_POST = '{ var(txn.cross_site_post) -m found }';

const isPreview = (canary: CanarySpec): string =>
  `{ req.hdr(${PREVIEW_HEADER}) -m str ${token(canary.token, 'token')} }`;

/** The controller sends the smoke requests over HTTP, where they must not be redirected. */
export function previewProtocolLines({ tls, backends }: RouterSpec): string[] {
  const canaries = tls?.redirect === undefined ? [] : backends.flatMap(({ split }) => split?.canary ?? []);
  return canaries.map(
    (canary) => `  http-request set-header X-Forwarded-Proto https if ${isPreview(canary)}`,
  );
}

/** Returns the rules that choose the version. */
export function versionLines({ service, stateful, split }: BackendSpec): string[] {
  const canary = split?.canary;
  if (canary === undefined) return [];
  return [
    `  http-request set-var(txn.group) int(${CLIENT_GROUPS})`,
    ...(stateful === undefined
      ? userLines(service, canary)
      : [`${groupLine(keyLines(stateful.key).key)} unless ${isSet('assigned')}`]),
    ...(canary.failures === undefined ? [] : canary.instances).map(
      (name) =>
        `  http-response deny deny_status 500 if METH_GET { srv_name -m str ${token(name, 'instance')} } { rand(100) lt ${canary.failures} }`,
    ),
    // The team's requests always go to the same instance, which may have their sessions.
    `  http-request set-var(txn.canary) int(0) if ${isPreview(canary)}`,
    ...(stateful?.pins === false
      ? [`  http-request set-header ${PREVIEW_MARK.header} ${PREVIEW_MARK.value} if ${isPreview(canary)}`]
      : []),
  ];
}

/** A request without this key stays in the group that it has. */
function groupLine(key: string): string {
  return `  http-request set-var(txn.group) ${key},xxh32,mod(${CLIENT_GROUPS})`;
}

function userLines(service: string, { instances, share, id, userHeader }: CanarySpec): string[] {
  const isLastStep = slotsOfShare(share) === SLOTS;
  const isDue = isLastStep ? 'TRUE' : `{ var(txn.key),xxh32,mod(${SLOTS}) -m int lt ${slotsOfShare(share)} }`;
  const choose = `  http-request set-var(txn.canary) rand(${Math.max(1, instances.length)}) if`;
  const cookie = `holdfast.${service}.version`;
  const oldPage = 'old';
  const newPage = `${token(id, 'canary')}.page`;
  const newData = id;
  const has = (...values: readonly string[]): string => `{ req.cook(${cookie}) -m str ${values.join(' ')} }`;
  const page = isSet('page');
  const asset = isSet('asset');
  const moved = has(newPage, newData);
  const header = userHeader === undefined ? undefined : `req.fhdr(${token(userHeader, 'header')})`;
  const unnamed = header === undefined ? '' : ` !{ ${header} -m found }`;
  // The next worker sets the cookies of a request that is forwarded to it.
  const record = (variable: string, value: string, condition: string): string =>
    `  http-request set-var(txn.${variable}) ${value} if ${condition}${unnamed} !${asset} !${HAS_SUCCESSOR} !${IS_CROSS_SITE_POST}`;
  return [
    ...KIND_LINES,
    '  http-request set-var(txn.cross_site_post) bool(true) if !METH_GET { req.fhdr(sec-fetch-site) -m str cross-site }',
    record('user', 'uuid', `!${HAS_USER}`),
    ...[`req.cook(${USER_COOKIE})`, ...(header === undefined ? [] : [header])].map(
      (key) => `  http-request set-var(txn.key) ${key}`,
    ),
    groupLine('var(txn.key)'),
    '  http-request set-var(txn.key) var(txn.user)',
    ...(isLastStep ? [`${choose} !${HAS_USER}`] : unknownAssetLines(share)),
    `${choose} ${has(newPage)} || !${asset} ${moved} || ${page} ${isDue} || !${asset} !${has(oldPage)} ${isDue}`,
    ...(header === undefined
      ? []
      : [
          `  http-request unset-var(txn.canary) if { ${header} -m found }`,
          `${choose} { ${header} -m found } ${isDue}`,
        ]),
    record('version', `str(${newData})`, `${IS_NEW} !${moved}`),
    record('version', `str(${newPage})`, `${IS_NEW} ${page} !${has(newPage)}`),
    record('version', `str(${oldPage})`, `!${IS_NEW} ${page} !${has(oldPage)}`),
    `  http-response add-header Set-Cookie '${USER_COOKIE}=%[var(txn.user)]; ${ATTRIBUTES}' if ${isSet('user')}`,
    `  http-response add-header Set-Cookie '${cookie}=%[var(txn.version)]; ${ATTRIBUTES}' if ${isSet('version')}`,
    // A shared cache must give neither a cookie nor the new version's pages to other users.
    `  http-response add-header Cache-Control private if ${isSet('user')} || ${isSet('version')} || ${IS_NEW} !${asset}`,
  ];
}

/**
 * An asset without a cookie goes to the old version, because its page may be older than the canary. The group without a key must
 * only have requests that are divided at random.
 */
function unknownAssetLines(share: number): string[] {
  return share === 0 ? [] : [`${groupLine('uuid')} if ${isSet('asset')} !${isSet('key')}`];
}

/** HAProxy skips a rule whose server is down, so another new instance is tried before the old version. */
export function canaryServerLines({ split }: BackendSpec): string[] {
  const rules = (split?.canary?.instances ?? []).map(
    (name) => `  use-server %[str(${token(name, 'instance')})] if`,
  );
  return [
    ...rules.map((rule, at) => `${rule} { var(txn.canary) -m int le ${at} }`),
    ...rules.slice(0, -1).map((rule) => `${rule} ${IS_NEW}`),
  ];
}
