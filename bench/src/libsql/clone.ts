import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { WrongOption } from '../options.ts'

export const againstUsage =
  '  --against FOLDER compare with Synod in another clone, in which npm ci has run, instead of PostgreSQL\n'

/** Returns the URL of `synod/libsql` in the clone of `--against`. */
export function libraryIn(clone: string): string {
  const source = resolve(clone, 'packages/synod/src/api/libsql.ts')
  // Without packages of its own, a clone inside this one would run this source.
  const missing = [source, resolve(clone, 'node_modules/synod')].find((path) => !existsSync(path))
  if (missing === undefined) return pathToFileURL(source).href

  throw new WrongOption(`--against: ${missing} is missing: name a clone of 0.3.0 or later, and run npm ci in it`)
}

/** Release 0.5.0 would refuse that option. `library` is `synod/libsql`, or a result of `libraryIn`. */
export function hasOptionCreate(library: string): boolean {
  if (!URL.canParse(library)) return true

  const manual = new URL('../../../../docs/replicate/deploy.md', library)
  return readFileSync(manual, 'utf8').includes('`create`')
}
