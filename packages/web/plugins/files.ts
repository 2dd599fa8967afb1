// Reads the lessons, the rules and the protocols' sources for the playground's build plugins.

import { readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'

export const web = join(import.meta.dirname, '..')
export const protocols = join(web, '../synod/src/protocols')

/** Reads a folder of JSON files. */
export function readFolder<Content>(name: string): (readonly [name: string, content: Content])[] {
  const folder = join(web, name)
  return readdirSync(folder).map((file) => [
    basename(file, '.json'),
    JSON.parse(readFileSync(join(folder, file), 'utf8')) as Content,
  ])
}

/** Reads a source file, given its path relative to the protocols' folder. */
export function readModule(module: string): string {
  return readFileSync(join(protocols, module), 'utf8')
}
