import { join } from 'node:path'
import { filesOf, longFiles } from './tidy.ts'

// Only a hint, which fails nothing: a class that is split for its length alone becomes harder to read.

const files = filesOf(join(import.meta.dirname, '..'))
for (const file of longFiles(files)) console.log(`${file}: does it have one job?`)
