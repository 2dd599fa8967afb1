import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { format } from 'oxfmt'
import type { Pages } from './markdown.ts'

const notice = '<!-- Generated from the source code by `npm run docs:reference`. Do not edit. -->'

/** Formats a page, with the code in it, as `npm run format` would. */
export async function formatted(path: string, text: string): Promise<string> {
  const { code, errors } = await format(path, `${text}\n`, { printWidth: 120, semi: false, singleQuote: true })
  if (errors.length > 0) throw new Error(`cannot format ${path}: ${errors.map(({ message }) => message).join('; ')}`)
  return code
}

/** Adds the notice to each page, and formats it. */
export async function finished(pages: Pages): Promise<Pages> {
  const result: Pages = new Map()
  for (const [path, text] of pages) result.set(path, await formatted(path, `${notice}\n\n${text}`))
  return result
}

/** Finds the pages in `folder` that are missing, or differ from `pages`. */
export function stalePages(folder: string, pages: Pages): string[] {
  return [...pages.keys()].filter(
    (path) => !existsSync(join(folder, path)) || readFileSync(join(folder, path), 'utf8') !== pages.get(path),
  )
}

export function writePages(folder: string, pages: Pages): void {
  for (const [path, text] of pages) writeFileSync(join(folder, path), text)
}
