/** Finds the places where a text uses a container's name as a host. Pure. */

export interface Reference {
  readonly host: string;
  readonly port: number | undefined;
  /** Whether it is the authority of a URL or of a Go DSN, which may always have a port. */
  readonly isUrl: boolean;
}

/** Joins the words of a command, so that a pattern sees an option together with its value. It counts as white space. */
export const WORD_BREAK = '\u2000';

/** The end of the name of a variable that holds a host. */
export const HOST_WORD =
  /(HOST(_?NAME)?|SERVER|ADDRESS|ADDR|ENDPOINT|UR[LI]|DSN|(?<=_DB_)MYSQL|(?<=_)IP)S?(_?\d+|_READ|_WRITE)?$/i;

const IN_URL = /(\/\/([^/\s]*@)?|tcp\()$/;
const AS_HOST =
  /((host(_?name)?|server|data source|addr(ess)?)["'\]]*[ \t]*(=>|[=:]|(?<=["']),)[ \t]*|(host|\bserver|_pass|reverse_proxy|php_fastcgi|\bnc|\bping|wait-?for\S*)([^\S\n]+-\w+( \d+)?)*[^\S\n]+|\s-h\s*|\/dev\/tcp\/)["']?$/i;

/** A word such as `redis` is also a program, a driver and a scheme, so only its surroundings make it a host. */
export function replaceReferences(
  text: string,
  hosts: readonly string[],
  replace: (reference: Reference) => string,
): string {
  const names = hosts.map((host) => host.replaceAll('.', '\\.')).join('|');
  if (names === '') return text;
  const pattern = new RegExp(
    String.raw`(?:(?<![\w.$-])|(?<=\s-h))(${names})(?::(\d{2,5}))?(?![\w.-]|:\/\/|(?::[^/\s@]*)?@)`,
    'gi',
  );
  // In nginx, a name without a port may be that of an upstream block.
  const upstreams = new Set([...text.matchAll(/\bupstream\s+([\w.-]+)/g)].map(([, name]) => name));
  return text.replace(pattern, (match, written: string, port: string | undefined, at: number) => {
    const before = text.slice(text.lastIndexOf('\n', at) + 1, at);
    const isUrl = IN_URL.test(before);
    const host = hostWritten(written, before, hosts);
    if (host === undefined) return match;
    if (port !== undefined)
      return isUrl || !before.endsWith('/') ? replace({ host, port: Number(port), isUrl }) : match;
    if (upstreams.has(host) && /_pass\s/.test(before)) return match;
    const hasOtherPort = text[at + match.length] === ':';
    return isUrl || AS_HOST.test(before) ? replace({ host, port, isUrl: isUrl && !hasOtherPort }) : match;
  });
}

/** Except after a URL's scheme, a word in another letter case is more likely a constant or a comment than a host. */
function hostWritten(word: string, before: string, hosts: readonly string[]): string | undefined {
  const hasScheme = /\w:\/\/([^/\s]*@)?$/.test(before);
  return hosts.find((host) => (hasScheme ? isOneOf([host], word) : host === word));
}

/** DNS ignores case and a final dot. */
export function isOneOf(hosts: readonly string[], value: string): boolean {
  return hosts.some((host) => host.toLowerCase() === value.toLowerCase().replace(/\.$/, ''));
}

export function referencesIn(text: string, hosts: readonly string[]): Reference[] {
  const found: Reference[] = [];
  replaceReferences(text, hosts, (reference) => String(found.push(reference)));
  return found;
}
