import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig, type DefaultTheme, type UserConfig } from 'vitepress'
import { anchorOf } from '../links.ts'
import { sidebarOf } from './pages.ts'
import { labelTableCells, tableStyles } from './tables.ts'

/**
 * Ranks guides above reference entries, whose many short headings would otherwise match best, and the top of a guide
 * above its sections. VitePress sends this function to the browser as text, so it cannot use anything outside its body.
 */
function searchWeight(url: string, _term: string, section?: Record<string, unknown>): number {
  const parents = section?.['titles']
  const isTop = Array.isArray(parents) && parents.length === 0
  if (/^\/(start|concepts|operate|replicate|build|learn)\//.test(url)) return isTop ? 1.5 : 1
  return url.startsWith('/reference/api/') ? 0.15 : 0.3
}

/** Keeps the name of a metric or a variable in one piece. Its common words would match most pages. */
function queryTerms(text: string): string[] {
  return text.match(/[\p{L}\d][\p{L}\d_]*/gu) ?? []
}

/** Indexes `a_b_c` also as `b_c` and `c`, so that a search by prefix finds any part. Only the build calls it. */
function indexTerms(text: string): string[] {
  return queryTerms(text).flatMap((term) => term.split('_').map((_, i, words) => words.slice(i).join('_')))
}

const styles = [
  // Without a frame, the buttons in a screenshot look like part of the page.
  '.vp-doc img[src$=png] { border: 1px solid var(--vp-c-divider); border-radius: 8px }',
  tableStyles,
]

/** The VitePress configuration for the pages in the folder `input`. */
export function siteConfig(input: string): UserConfig<DefaultTheme.Config> {
  return defineConfig({
    title: 'Synod',
    description: 'Distributed consensus for TypeScript',
    base: './',
    outDir: join(input, '../site'),
    ignoreDeadLinks: [/playground\/index/, /^https?:\/\/(localhost|127\.0\.0\.1)/],
    head: [['style', {}, styles.join('\n')]],
    transformHead: ({ page }) => [
      ['link', { rel: 'icon', href: `${'../'.repeat(page.split('/').length - 1)}playground/icon.svg` }],
    ],
    markdown: {
      // Braces and anchors mean the same as on a repository's page.
      attrs: false,
      anchor: { slugify: anchorOf },
      config(markdown) {
        // Vue would evaluate `{{ … }}` in prose and in inline code.
        for (const kind of ['text', 'code_inline']) {
          const render = markdown.renderer.rules[kind]
          if (render === undefined) throw new Error(`markdown-it has no rule for ${kind}`)
          markdown.renderer.rules[kind] = (...given) => render(...given).replaceAll('{{', '&#123;&#123;')
        }
        // As a quotation, a warning would be paler than the text around it.
        markdown.core.ruler.before('block', 'warnings', (state) => {
          state.src = state.src.replaceAll(/^> \*\*Warning:\*\*/gm, '> [!WARNING]\n>')
        })
        markdown.core.ruler.push('table-headings', ({ tokens }) => labelTableCells(tokens))
        // The playground is a page of its own, which the site's router must not handle.
        markdown.core.ruler.push('playground-links', ({ tokens }) => {
          for (const token of tokens.flatMap(({ children }) => children ?? []))
            if (token.attrGet('href')?.includes('playground/index.html') === true) token.attrSet('target', '_self')
        })
      },
    },
    themeConfig: {
      nav: [{ text: 'Playground', link: '/playground/index.html', target: '_self' }],
      sidebar: sidebarOf((page) => readFileSync(join(input, page), 'utf8')),
      outline: [2, 3],
      search: {
        provider: 'local',
        options: {
          miniSearch: {
            options: { tokenize: indexTerms },
            searchOptions: { tokenize: queryTerms, boostDocument: searchWeight },
          },
        },
      },
    },
  })
}
