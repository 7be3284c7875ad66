/** Checks the relative links of every Markdown file in the repository. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const withoutCodeBlocks = (markdown: string): string => markdown.replaceAll(/^ *```[^]*?^ *```$/gm, '');

/** Returns the anchors that GitHub generates for a page's headings. */
function anchorsOf(markdown: string): string[] {
  return [...withoutCodeBlocks(markdown).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

/** Returns the relative links in `markdown`, the text of `file`, whose file or heading does not exist. */
function brokenLinks(file: string, markdown: string): string[] {
  const links = [...withoutCodeBlocks(markdown).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  return links.filter((link) => {
    if (/^[a-z]+:/.test(link)) return false;
    const [path = '', anchor] = link.split('#');
    const target = path === '' ? file : join(dirname(file), path);
    if (!existsSync(target)) return true;
    return anchor !== undefined && !anchorsOf(readFileSync(target, 'utf8')).includes(anchor);
  });
}

test('every relative link and anchor in the Markdown files resolves', () => {
  const files = globSync(['*.md', '{bench,charts,docs,examples,images,src,test}/**/*.md'], {
    exclude: ['**/node_modules'],
  });
  assert.ok(files.includes('docs/decisions/README.md'));
  const broken = files.flatMap((file) =>
    brokenLinks(file, readFileSync(file, 'utf8')).map((link) => `${file}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

test('a missing file and a missing heading are both found', () => {
  const links = ['docs/none.md', 'docs/concepts.md#none', '#none', 'docs/concepts.md#glossary'];
  assert.deepEqual(
    brokenLinks('README.md', links.map((link) => `[text](${link})`).join(' ')),
    links.slice(0, 3),
  );
});
