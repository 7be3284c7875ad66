/**
 * Finds the folders inside mounted code that hold users' files. Compose kept those on the host, while an image loses them with each
 * pod. An unclear folder becomes a volume, because at worst it then misses later changes to the code. Pure.
 */
import { posix } from 'node:path';
import type { ComposeFacts } from './inspect-compose.ts';
import { below, sourcesIn } from './source-files.ts';
import { DATA_FOLDER } from './translate-code.ts';

const USERS_FOLDER = /(^|[/_.-])(upload(s|ed)?|attachments|avatars|storage|user[_-]?(files|content|data))$/i;
/** What is in these is built or shipped with the code, unless something else says otherwise. */
const NOT_THE_USERS = /(^|\/)(dist|build|target|out|assets|static|resources|fixtures)(\/|$)/;
const DISPOSABLE = /(^|\/)(cache|tmp|logs?|storage\/framework)(\/|$)/;
const WRITES_FILES =
  /move_uploaded_file|file_put_contents|\bmulter\b|formidable|writeFile|createWriteStream|MEDIA_ROOT|upload_?(folder|dir|path)/i;

/**
 * Returns their paths relative to `root`. None is inside another.
 * @param root a mounted folder of the project
 */
export function userFoldersIn(
  root: string,
  { sources, folders }: Pick<ComposeFacts, 'sources' | 'folders'>,
): string[] {
  const programs = sourcesIn(sources, root).flatMap(([path, text]) =>
    /\.(html?|css)$/.test(path) ? [] : text,
  );
  if (programs.length === 0) return [];
  const writers = programs.filter((text) => WRITES_FILES.test(text));
  const inside = [...folders].flatMap(([path, files]) => {
    const inner = below(root, path);
    return inner ? [{ inner, ...files }] : [];
  });
  const isUsers = (folder: string): boolean => {
    // Laravel keeps compiled views and logs beside the users' files.
    if (/(^|\/)storage$/.test(folder) && inside.some(({ inner }) => inner === `${folder}/app`)) return false;
    const name = RegExp.escape(posix.basename(folder));
    const isNamed = USERS_FOLDER.test(folder.replace(/(?<=storage)\/app$/, ''));
    // The path ends with the folder, or goes on with a variable. A file's name would be a link to an asset.
    const written = new RegExp(`["'\`/]${name}(/?["'\`]|/[$#{%])`);
    const imported = new RegExp(`\\b(import|require|from|include)\\b.{0,200}[./]${name}/`);
    const mayBe = DATA_FOLDER.test(folder) && !NOT_THE_USERS.test(folder);
    const isWritten = writers.some((text) => written.test(text));
    if (!isNamed && !isWritten && (!mayBe || programs.some((text) => imported.test(text)))) return false;
    const tree = inside.filter(({ inner }) => `${inner}/`.startsWith(`${folder}/`));
    const count = (kind: 'code' | 'others'): number => tree.reduce((sum, one) => sum + one[kind], 0);
    // Users upload pages and scripts too.
    return count('code') === 0 || (isNamed && count('others') > count('code'));
  };
  const found: string[] = [];
  for (const { inner } of inside.toSorted((a, b) => a.inner.length - b.inner.length))
    if (!DISPOSABLE.test(inner) && found.every((one) => !inner.startsWith(`${one}/`)) && isUsers(inner))
      found.push(inner);
  return found.toSorted();
}
