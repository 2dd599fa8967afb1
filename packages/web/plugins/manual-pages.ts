import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import type { Plugin } from 'vite'
import { createMarkdownRenderer } from 'vitepress'
import { anchorOf } from '../../../scripts/links.ts'
import { web } from './files.ts'
import { escaped, staticPage } from './static-page.ts'

const root = join(web, '../..')
const chapter = 'docs/learn'

/**
 * Builds the manual's chapter for learners into the playground, because `synod play` has no website to link to. The
 * website replaces this copy with a link to the whole manual (scripts/site/build.ts).
 */
export function manualPages(): Plugin {
  return {
    name: 'manual-pages',
    async generateBundle() {
      const markdown = await createMarkdownRenderer(join(root, chapter), {
        highlight: (code) => escaped(code),
        preWrapper: false,
        attrs: false,
        anchor: { slugify: anchorOf, permalink: () => undefined },
      })

      const files = readdirSync(join(root, chapter)).filter((file) => file.endsWith('.md'))
      const pages = files.map((file) => {
        const text = readFileSync(join(root, chapter, file), 'utf8')
        return { name: file.replace(/\.md$/, '.html'), title: /^# (.*)/m.exec(text)?.[1] ?? file, text }
      })
      const menu = pages.map(({ name, title }) => `<a href="${name}">${escaped(title)}</a>`).join('')

      const images = new Set<string>()
      for (const { name, title, text } of pages) {
        const html = await markdown.renderAsync(rewriteLinks(text, images))
        // The content security policy forbids inline styles.
        const main = `<article>${html.replaceAll(/style="text-align:\s*(\w+);?"/g, 'class="$1"')}</article>`
        const fileName = `manual/${name}`
        this.emitFile({ type: 'asset', fileName, source: staticPage(fileName, title, menu, main) })
      }

      for (const path of images)
        this.emitFile({
          type: 'asset',
          fileName: `manual/${posix.basename(path)}`,
          source: readFileSync(join(root, path)),
        })
    },
  }
}

/**
 * Rewrites the links that leave the chapter. A link to a lesson's file opens the lesson. An image is added to `images`,
 * to be copied beside the page. A link to any other file of the repository becomes a tooltip with its path.
 */
function rewriteLinks(text: string, images: Set<string>): string {
  // The alternatives are a fenced code block, inline code, and a link that starts with `../`. Code is matched only so
  // that links inside it stay as they are.
  const codeOrLink = /^ *(`{3,})[^]*?^ *\1|`[^`\n]*`|\[([^\]\n]*)\]\((\.\.\/[^)\s#]+)[^)\s]*\)/gm
  return text.replaceAll(codeOrLink, (whole, _, label: string, link?: string) => {
    if (link === undefined) return whole

    const path = posix.join(chapter, link)
    if (path.startsWith('packages/web/scenarios/'))
      return `[${label}](../index.html#s=${posix.basename(path, '.json')})`
    if (!path.startsWith('docs/images/')) return `<abbr title="In the repository: ${escaped(path)}">${label}</abbr>`

    images.add(path)
    return `[${label}](./${posix.basename(path)})`
  })
}
