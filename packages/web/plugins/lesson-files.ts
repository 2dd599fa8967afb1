import { posix } from 'node:path'
import { createCssVariablesTheme, createHighlighter, type ThemedToken } from 'shiki'
import type { Plugin } from 'vite'
import type { Lesson } from '../src/session/lesson.ts'
import { sourceLink } from '../src/session/link.ts'
import type { Rule } from '../src/session/rule.ts'
import { readFolder, readModule } from './files.ts'
import { escaped, staticPage } from './static-page.ts'

const theme = createCssVariablesTheme()

/** Emits the list of lessons for `synod play NAME`, and a page for each source file that a lesson or rule links to. */
export function lessonFiles(): Plugin {
  return {
    name: 'lesson-files',
    async generateBundle() {
      const lessons = readFolder<Lesson>('scenarios')
      this.emitFile({ type: 'asset', fileName: 'lessons.json', source: JSON.stringify(lessons.map(indexEntry)) })

      // A link is `path` or `path#declaration`.
      const lessonSources = lessons.map(([, { source }]) => source)
      const stepSources = lessons.flatMap(([, { steps }]) => steps.flatMap(({ source }) => source ?? []))
      const ruleSources = readFolder<Rule>('rules').flatMap(([, { edits }]) => edits[0]?.module ?? [])
      const links = [...lessonSources, ...stepSources, ...ruleSources].map((link) => link.split('#'))

      const highlighter = await createHighlighter({ themes: [theme], langs: ['ts'] })
      for (const module of new Set(links.map(([path = '']) => path))) {
        const code = readModule(module).trimEnd()
        // Each declaration that a link names becomes an anchor on its line.
        const names = links.flatMap(([path, name]) => (path === module ? (name ?? []) : []))
        const anchors = new Map(names.map((name) => [declarationLine(module, code, name), name]))

        // A time limit would make the colors depend on the machine's load.
        const { tokens } = highlighter.codeToTokens(code, { lang: 'ts', theme, tokenizeTimeLimit: 0 })
        const lines = tokens.map((line, i) => lineHtml(line, i + 1, anchors.get(i + 1)))

        const fileName = sourceLink(module)
        const header = `<h1>${posix.join('packages/synod/src/protocols', module)}</h1>`
        const source = staticPage(fileName, module, header, `<ol class="source">${lines.join('\n')}</ol>`)
        this.emitFile({ type: 'asset', fileName, source })
      }
      highlighter.dispose()
    },
  }
}

/** What `synod play` needs to find a lesson by its name, its chapter or its protocol. */
function indexEntry([name, { listing, plan }]: readonly [string, Lesson]): object {
  return { name, chapter: listing.chapter, position: listing.position, protocol: plan?.protocol }
}

/** The number of the line that declares a function, class, constant or method. */
function declarationLine(module: string, code: string, name: string): number {
  const declaration = new RegExp(`^(export )?(function\\*?|class|const) ${name}\\b|^ {2}(private )?${name}\\(.*[({]$`)
  const index = code.split('\n').findIndex((line) => declaration.test(line))
  if (index < 0) throw new Error(`A lesson's source is ${module}#${name}, but that file does not declare ${name}`)

  return index + 1
}

/** One highlighted line of source. It uses classes, because the content security policy forbids inline styles. */
function lineHtml(tokens: readonly ThemedToken[], number: number, anchor: string | undefined): string {
  const parts = tokens.map(({ content, color = '' }) => {
    // In this theme, a token's color is a CSS variable whose name contains the kind of token.
    const [kind] = /comment|keyword|string|function/.exec(color) ?? []
    return kind === undefined ? escaped(content) : `<span class="${kind}">${escaped(content)}</span>`
  })

  const id = anchor === undefined ? '' : ` id="${anchor}"`
  return `<li id="L${number}"><code${id}>${parts.join('')}</code></li>`
}
