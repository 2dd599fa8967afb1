import { dirname, join } from 'node:path/posix'
import { isCode, type SourceFile } from './tidy.ts'

/** A link's target, with its path relative to the root of the project. */
interface Link {
  readonly path: string
  readonly anchor: string | undefined
}

/**
 * Finds links to a file or a heading that does not exist: those in Markdown pages, and the paths under `docs/` that
 * comments, error messages and the packages' READMEs name. `exists` is asked about paths that are not among `files`,
 * such as folders and images.
 */
export function deadLinks(files: readonly SourceFile[], exists: (path: string) => boolean): string[] {
  const pages = new Map(files.filter(isPage).map((page) => [page.path, anchorsOf(page.text)]))
  return files.flatMap((file) =>
    linksOf(file).flatMap(({ path, anchor }) => {
      const anchors = pages.get(path)
      if (anchors === undefined) return exists(path) ? [] : [`${file.path}: ${path} does not exist`]
      return anchor === undefined || anchors.has(anchor) ? [] : [`${file.path}: ${path} has no heading #${anchor}`]
    }),
  )
}

/** Finds `@link` tags whose name the file's code does not mention, so that an editor cannot resolve them. */
export function deadLinkTags(files: readonly SourceFile[]): string[] {
  return files.filter(isProgram).flatMap(({ path, text }) => {
    const linked = Array.from(text.matchAll(/\{@link (\w+)/g), ([, name = '']) => name)
    if (linked.length === 0) return []

    const code = text.replaceAll(/\/\*[^]*?\*\/|\/\/.*/g, '')
    const names = new Set(code.match(/\w+/g))
    return linked.filter((name) => !names.has(name)).map((name) => `${path}: the linked name ${name} is not in scope`)
  })
}

/** Tests are exempt, because they contain dead links on purpose. */
function isProgram(file: SourceFile): boolean {
  return isCode(file) && !file.path.endsWith('.test.ts')
}

function isPage({ path }: SourceFile): boolean {
  return path.endsWith('.md')
}

function linksOf(file: SourceFile): Link[] {
  if (isProgram(file)) return mentionedPagesOf(file)
  if (isPackageReadme(file)) return [...markdownLinksOf(file), ...mentionedPagesOf(file)]
  return isPage(file) ? markdownLinksOf(file) : []
}

/** A registry cannot follow a relative link, so such a page names the manual's pages by their paths. */
function isPackageReadme({ path }: SourceFile): boolean {
  return /^packages\/[^/]+\/README\.md$/.test(path)
}

function mentionedPagesOf({ text }: SourceFile): Link[] {
  const mentions = text.matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)
  return Array.from(mentions, ([, path = '', anchor]) => ({ path, anchor }))
}

function markdownLinksOf(file: SourceFile): Link[] {
  const links = withoutCodeBlocks(file.text).matchAll(/\]\((?![a-z]+:)([^)\s#]*)(?:#([^)\s]*))?\)/g)
  return Array.from(links, ([, path = '', anchor]) => ({
    path: path === '' ? file.path : join(dirname(file.path), path),
    anchor: anchor === undefined ? undefined : decodeURIComponent(anchor),
  }))
}

/** The anchor that GitHub gives a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}

/** The anchors that GitHub gives the headings of a page. A repeated heading gets the suffix `-1`, `-2` and so on. */
function anchorsOf(page: string): Set<string> {
  const anchors = new Set<string>()
  for (const [, heading = ''] of withoutCodeBlocks(page).matchAll(/^#+ (.+)$/gm)) {
    const slug = anchorOf(heading)
    let anchor = slug
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`
    anchors.add(anchor)
  }
  return anchors
}

function withoutCodeBlocks(page: string): string {
  return page.replaceAll(/^ *```[^]*?^ *```/gm, '')
}
