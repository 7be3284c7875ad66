import { UserError } from '@holdfast/base';

/** @throws UserError that does not quote the text, which is a secret */
export function notifyUrl(text: string, where: string): URL {
  const url = URL.parse(text.trim());
  if (url?.protocol === 'https:' || url?.protocol === 'http:') return url;
  throw new UserError(`${where}: its value must be a URL that begins with https:// or http://`);
}
