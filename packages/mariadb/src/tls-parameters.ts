/**
 * Reads what a database URL's parameters say about TLS. The URL is written for the services' driver, and every driver
 * has its own spelling. Whatever is unclear counts as the safer choice. Pure.
 */
import { UserError } from '@holdfast/base';

/** `required` encrypts the connection, and `verified` also verifies the server's identity. */
export type TlsMode = 'required' | 'verified';

/** Names and values are compared without case and punctuation. */
const SWITCH = /^(use|require|enable|force)?(ssl|tls)(mode|enabled?|required|enforce|accept)?$|^encrypt$/;
const VERIFIES = /^(ssl|tls)?(verify|checkhostname|rejectunauthorized)/;
const TRUSTS = /^trustservercertificate$|^(ssl|tls)(skipverify|insecure)/;
const DISABLES = /^(ssl|tls)disabled?$|^(skip|disable|no)(ssl|tls)$/;
/** Certificates, keys, ciphers and versions make sense only with TLS. */
const IMPLIES = /(?<!cla|lo)ssl|tls|keystore|truststore|certificate|rejectunauthorized|^ca(cert|file)?$/;

const YES = /^(true|yes|on|1|)$/;
const NO = /^(false|no|off|0)$/;
const OFF = /^(disabled?|none|allow)$/;
const UNVERIFIED = /^(required?|prefer(red)?|trust|skipverify|noverify|acceptinvalidcerts)$/;
const VERIFIED = /^(verify(ca|identity|full)|strict|amazonrds)$/;

/**
 * @param query the URL's query, with or without its question mark
 * @throws UserError for a mode that is unknown, without quoting it
 */
export function tlsModeOf(query: string): TlsMode | undefined {
  const parameters = [...new URLSearchParams(query.replaceAll(';', '&'))].map(([name, value]) => ({
    name: bare(name),
    value: bare(value),
    isJson: value.trimStart().startsWith('{'),
  }));
  const modes = parameters.filter(({ name }) => SWITCH.test(name)).map(modeOf);
  const verifies = verificationOf(parameters);
  if (modes.includes('verified')) return 'verified';
  if (modes.includes('required')) return verifies === true ? 'verified' : 'required';
  if (!modes.includes('on') && (modes.includes('off') || !isImplied(parameters))) return undefined;
  return verifies === false ? 'required' : 'verified';
}

function says(parameters: readonly Parameter[], name: RegExp, value: RegExp): boolean {
  return parameters.some((one) => name.test(one.name) && value.test(one.value));
}

/** Returns undefined if no parameter of its own says whether to verify the server. */
function verificationOf(parameters: readonly Parameter[]): boolean | undefined {
  if (says(parameters, VERIFIES, YES) || says(parameters, VERIFIES, VERIFIED)) return true;
  return says(parameters, VERIFIES, NO) || says(parameters, TRUSTS, YES) ? false : undefined;
}

function isImplied(parameters: readonly Parameter[]): boolean {
  return !says(parameters, DISABLES, YES) && parameters.some(({ name }) => IMPLIES.test(name));
}

interface Parameter {
  readonly name: string;
  readonly value: string;
  readonly isJson: boolean;
}

function modeOf({ value, isJson }: Parameter): TlsMode | 'on' | 'off' {
  if (isJson) return value.includes('rejectunauthorizedfalse') ? 'required' : 'verified';
  if (YES.test(value)) return 'on';
  if (NO.test(value) || OFF.test(value)) return 'off';
  if (UNVERIFIED.test(value)) return 'required';
  if (VERIFIED.test(value)) return 'verified';
  throw new UserError(
    'a parameter of the database URL names a TLS mode that Holdfast does not know. ' +
      'Use true or false, or one of DISABLED, REQUIRED, VERIFY_CA, VERIFY_IDENTITY',
  );
}

function bare(text: string): string {
  return text.toLowerCase().replaceAll(/[^a-z0-9]/g, '');
}
