import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { posix } from 'node:path'
import type { DefaultTheme } from 'vitepress'
import type { ApiPage } from '../reference/api.ts'

const { basename, dirname, extname, join, relative } = posix

/** The input of the site generator, by path: Markdown for pages, and bytes for images. */
export type SiteFiles = Map<string, string | Buffer>

/** The site's folder for the files outside `docs/`. */
export const sourceFolder = 'source'

const image = /\.(png|svg)$/
const lesson = /^packages\/web\/scenarios\/(.+)\.json$/
const generated = /^(node_modules|dist|\..*)$/
const languages: Readonly<Record<string, string>> = { '.service': 'ini', '.jsonl': 'json', '': 'text', '.txt': 'text' }

/**
 * Collects the manual and every file that it links to. In the repository, a link to a source file or a folder opens it;
 * the site has a page for each. A link to a playground scenario opens that lesson, and a link to an entry point opens
 * its page among `apiPages`. Throws if a link leads nowhere.
 */
export function collectPages(root: string, apiPages: readonly ApiPage[]): SiteFiles {
  const files: SiteFiles = new Map(apiPages.map(({ path, text }) => [join('reference', path), text]))
  const pending = new Set(['docs/index.md'])
  const isFolder = (path: string): boolean => statSync(join(root, path)).isDirectory()

  /** Returns the link as the site needs it, and queues its target. */
  const follow = (from: string, link: string): string => {
    if (/^([a-z]+:|#)/.test(link)) return link

    const [path = '', anchor] = link.split('#')
    let target = join(dirname(from), path).replace(/\/$/, '')
    if (!existsSync(join(root, target))) throw new Error(`${from} links to ${link}, which does not exist`)

    const here = dirname(sitePath(from, false))
    const linkTo = (page: string): string => `./${relative(here, page)}${anchor === undefined ? '' : `#${anchor}`}`

    const [, lessonName] = lesson.exec(target) ?? []
    if (lessonName !== undefined) return `${relative(here, 'playground/index.html')}#s=${lessonName}`

    const apiPage = apiPages.find(({ source }) => source === target)
    if (apiPage !== undefined) return linkTo(join('reference', apiPage.path))

    if (existsSync(join(root, target, 'README.md'))) target = join(target, 'README.md')
    pending.add(target)
    return linkTo(sitePath(target, isFolder(target)))
  }

  const contentOf = (path: string): string | Buffer => {
    const file = join(root, path)
    if (isFolder(path)) return folderPage(path, readdirSync(file))
    if (image.test(path)) return readFileSync(file)

    const text = readFileSync(file, 'utf8')
    return path.endsWith('.md') ? mapLinks(text, (link) => follow(path, link)) : codePage(path, text)
  }

  // The loop also visits the paths that `follow` adds meanwhile.
  for (const path of pending) files.set(sitePath(path, isFolder(path)), contentOf(path))
  return files
}

/** The path on the site for a path in the repository. A source file such as `a.ts` becomes the page `a-ts.md`. */
function sitePath(path: string, isFolder: boolean): string {
  const place = path.startsWith('docs/')
    ? path.slice('docs/'.length)
    : join(sourceFolder, path.replace(/(^|\/)\./g, '$1'))
  if (isFolder) return join(place, 'index.md')
  return place.endsWith('.md') || image.test(place) ? place : `${place.replace(/\.(\w+)$/, '-$1')}.md`
}

/** Replaces the target of each link and image outside code. */
function mapLinks(markdown: string, replace: (link: string) => string): string {
  return markdown.replaceAll(/^ *(`{3,})[^]*?^ *\1|`[^`\n]*`|\]\(([^)\s]+)\)/gm, (whole, _, link?: string) =>
    link === undefined ? whole : `](${replace(link)})`,
  )
}

function codePage(path: string, text: string): string {
  const language = languages[extname(path)] ?? extname(path).slice(1)
  const fence = '`'.repeat(8)
  return `${heading(path)}${fence}${language}:line-numbers\n${text}${fence}\n`
}

function folderPage(path: string, names: readonly string[]): string {
  return heading(path) + names.map((name) => (generated.test(name) ? '' : `- \`${name}\`\n`)).join('')
}

function heading(path: string): string {
  return `---\nsearch: false\naside: false\n---\n\n# ${basename(path)}\n\n\`${path}\`\n\n`
}

/**
 * Reads the sidebar from the manual's front page: each `##` heading, with the first link of each list item below it. A
 * page that lists pages in a folder of its own name, as `api.md` does, gets them as a collapsed group.
 */
export function sidebarOf(read: (page: string) => string): DefaultTheme.SidebarItem[] {
  const itemsOf = (markdown: string, folder: string): { text: string; link: string }[] =>
    [...markdown.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text = '', link = '']) => ({
      text: text.replaceAll('`', ''),
      link: join(folder, link),
    }))

  const withSubpages = (item: { text: string; link: string }): DefaultTheme.SidebarItem => {
    const page = item.link.replace(/#.*/, '')
    const items = itemsOf(read(page), dirname(page)).filter(({ link }) => `${dirname(link)}.md` === page)
    return items.length === 0 ? item : { ...item, items, collapsed: true }
  }

  return read('index.md')
    .split(/^## /m)
    .slice(1)
    .map((section) => ({
      text: section.slice(0, section.indexOf('\n')),
      items: itemsOf(section, '/').map(withSubpages),
    }))
    .filter(({ items }) => items.length > 0)
}
