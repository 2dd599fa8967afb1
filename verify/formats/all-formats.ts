import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Format } from './format.ts'

const files = readdirSync(join(import.meta.dirname, 'samples'))
const modules = await Promise.all(
  files.map(async (file) => (await import(`./samples/${file}`)) as { readonly formats: readonly Format[] }),
)

/** All formats that the files in `samples/` export. */
export const allFormats: readonly Format[] = modules.flatMap(({ formats }) => formats)
