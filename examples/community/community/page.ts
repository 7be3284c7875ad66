/**
 * Serves the page, with a content security policy that allows only its own script and style. As after a bundler's build, their names have
 * a hash of their content, and each version of the service has only its own.
 */
import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Hono } from 'hono';

const ASSET_TYPES = { css: 'text/css', js: 'text/javascript' };
const HASH_LENGTH = 10;

const HEADERS = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " +
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
  'Referrer-Policy': 'no-referrer',
  'X-Content-Type-Options': 'nosniff',
};

export async function addPage(app: Hono): Promise<void> {
  const serve = (path: string, content: string, type: string, caching: string): void => {
    const headers = { ...HEADERS, 'Content-Type': `${type}; charset=utf-8`, 'Cache-Control': caching };
    app.get(path, (c) => c.body(content, 200, headers));
  };
  let html = await readPageFile('html');
  for (const [extension, type] of Object.entries(ASSET_TYPES)) {
    const content = await readPageFile(extension);
    const path = `/assets/page-${hash('sha256', content).slice(0, HASH_LENGTH)}.${extension}`;
    serve(path, content, type, 'public, max-age=31536000, immutable');
    html = html.replace(`"/page.${extension}"`, `"${path}"`);
  }
  serve('/', html, 'text/html', 'no-cache');
}

function readPageFile(extension: string): Promise<string> {
  return readFile(new URL(`page.${extension}`, import.meta.url), 'utf8');
}
