import { readFileSync } from 'node:fs'
import { chromium } from 'playwright'
import { createMarkdownRenderer } from 'vitepress'
import { expect, onTestFinished, test } from 'vitest'
import { chromiumOptions } from '../programs.ts'
import { labelTableCells, tableStyles } from './tables.ts'

// Goal: a table of the manual fits on a phone, and keeps its columns on a desktop. Method: render the page of the options
// with the theme's styles, because building the whole site takes minutes.

const themeStyles = ['vars.css', 'base.css', 'components/vp-doc.css'].map((file) =>
  readFileSync(`node_modules/vitepress/dist/client/theme-default/styles/${file}`, 'utf8'),
)

test('the table of options does not scroll sideways', async () => {
  const markdown = await createMarkdownRenderer('docs')
  markdown.core.ruler.push('table-headings', ({ tokens }) => labelTableCells(tokens))
  const content = await markdown.renderAsync(readFileSync('docs/replicate/options.md', 'utf8'))

  const browser = await chromium.launch(chromiumOptions())
  onTestFinished(async () => browser.close())
  const page = await browser.newPage({ viewport: { width: 320, height: 800 } })
  const styles = [...themeStyles, tableStyles].join('\n')
  await page.setContent(`<!doctype html><style>${styles}</style><main class="vp-doc">${content}</main>`)

  const hiddenWidth = 'document.querySelector("table").scrollWidth - document.querySelector("table").clientWidth'
  const defaultOfData = page.getByRole('cell', { name: 'Default: Required', exact: true }).first()
  expect(await page.evaluate(hiddenWidth)).toBe(0)
  expect(await defaultOfData.isVisible()).toBe(true)

  await page.setViewportSize({ width: 1280, height: 800 })
  expect(await page.getByRole('columnheader', { name: 'Default' }).isVisible()).toBe(true)
})
