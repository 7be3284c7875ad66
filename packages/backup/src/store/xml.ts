/** The XML of S3 and Azure. */
import { DomUtils, parseDocument } from 'htmlparser2';

/** Returns the text of each element with a tag. */
export function textsOf(tag: string, xml = ''): string[] {
  const document = parseDocument(xml, { xmlMode: true });
  return DomUtils.getElementsByTagName(tag, document).map((element) => DomUtils.textContent(element));
}

export function element(tag: string, text: string): string {
  return `<${tag}>${text.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</${tag}>`;
}
