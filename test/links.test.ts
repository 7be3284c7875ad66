/** Checks the relative links of every Markdown file in the repository, and the layout of the manual. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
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
  const files = globSync(['*.md', '{bench,charts,docs,examples,images,packages,e2e,test}/**/*.md'], {
    exclude: ['**/node_modules'],
  });
  assert.ok(files.includes('docs/internals/decisions/README.md'));
  const broken = files.flatMap((file) =>
    brokenLinks(file, readFileSync(file, 'utf8')).map((link) => `${file}: ${link}`),
  );
  assert.deepEqual(broken, []);
});

test('a missing file and a missing heading are both found', () => {
  const links = [
    'docs/none.md',
    'docs/getting-started/concepts.md#none',
    '#none',
    'docs/getting-started/concepts.md#glossary',
  ];
  assert.deepEqual(
    brokenLinks('README.md', links.map((link) => `[text](${link})`).join(' ')),
    links.slice(0, 3),
  );
});

const read = (file: string): string => readFileSync(file, 'utf8');
const missing = (paths: readonly string[]): string[] =>
  brokenLinks('README.md', paths.map((path) => `[text](${path})`).join(' '));

const INDEX = 'docs/README.md';
/** The decision records have an index of their own. */
const PAGES = globSync('docs/**/*.md', { exclude: [INDEX, 'docs/internals/decisions/*'] });

test('the code and the charts name only pages that exist', () => {
  const named = globSync(['packages/*/src/**/*.{ts,tsx}', 'charts/**/*.{yaml,json,tpl,txt}'], {
    exclude: ['**/*.test.ts'],
  }).flatMap((file) => read(file).match(/(?<!\/)docs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []);
  assert.ok(named.length > 0);
  assert.deepEqual(missing(named), []);
});

test('the index lists every page', () => {
  const index = read(INDEX);
  assert.ok(PAGES.includes('docs/getting-started/tutorial.md'));
  assert.deepEqual(
    PAGES.filter((page) => !index.includes(`](${page.slice('docs/'.length)})`)),
    [],
  );
});

test('the file name of each page matches its title', () => {
  assert.deepEqual(
    PAGES.filter((page) => anchorsOf(read(page).replaceAll('.', '-'))[0] !== basename(page, '.md')),
    [],
  );
});

test('each version in the changelog since 0.5.0 has its sections in order, with security and data first', () => {
  const order = ['Security and data', 'Everybody', 'Machines', 'Clusters'];
  const [recent = ''] = read('CHANGELOG.md').split(/^## 0\.4\.0$/m);
  const [, ...versions] = recent.split(/^## /m);
  assert.ok(versions.length > 0);
  for (const version of versions) {
    const sections: readonly string[] = version.match(/(?<=^### ).+/gm) ?? [];
    assert.match(version, /^.+\n\n### /);
    assert.deepEqual(
      sections,
      order.filter((section) => sections.includes(section)),
    );
  }
});
