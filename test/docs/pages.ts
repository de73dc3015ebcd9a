/** Finds the Markdown pages of a checkout or an unpacked package, and reads their links and code blocks. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { projectRoot } from '../support/project-root.ts';

const FOLDERS = ['.github', 'src', 'cli', 'bench', 'test'];
const CODE_BLOCK = /^( *)```(\w*)[^\n]*\n(.*?)^ *```$/gms;

/** The paths of all pages, relative to `root`. */
export function pagesIn(root = projectRoot()): string[] {
  const nested = FOLDERS.filter((folder) => existsSync(join(root, folder))).flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) => `${folder}/${name}`),
  );
  return [...readdirSync(root), ...nested].filter((path) => path.endsWith('.md'));
}

export function readPage(page: string, root = projectRoot()): string {
  return readFileSync(join(root, page), 'utf8');
}

/** The contents of the page's code blocks in one language, without the indentation of a list item. */
export function codeBlocks(text: string, language: string): string[] {
  return [...text.matchAll(CODE_BLOCK)]
    .filter((block) => block[2] === language)
    .map(([, indent, , code]) => code!.replace(new RegExp(`^${indent}`, 'gm'), ''));
}

/** Relative links whose file or heading does not exist, as `page: link`. */
export function brokenLinks(root = projectRoot()): string[] {
  return pagesIn(root).flatMap((page) =>
    [...proseOf(readPage(page, root)).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)]
      .filter(([, link]) => !resolves(link!, page, root))
      .map(([, link]) => `${page}: ${link}`),
  );
}

function resolves(link: string, page: string, root: string): boolean {
  const [path, anchor] = link.split('#') as [string, string?];
  const target = path === '' ? page : join(dirname(page), path);
  if (!existsSync(join(root, target))) return false;
  return anchor === undefined || anchorsOf(readPage(target, root)).includes(anchor);
}

/** The anchors that GitHub derives from headings. */
function anchorsOf(text: string): string[] {
  return [...proseOf(text).matchAll(/^#+ (.+)$/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function proseOf(text: string): string {
  return text.replace(CODE_BLOCK, '');
}
