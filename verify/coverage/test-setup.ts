import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { takeCoverage } from './profiler.ts'

// Saves each test file's coverage in the folder that main.ts reads.

const folder = process.env['SYNOD_COVERAGE']
if (folder === undefined) throw new Error('SYNOD_COVERAGE is not set: use `npm run coverage`')

afterAll(async () => writeFileSync(join(folder, `${randomUUID()}.json`), JSON.stringify(await takeCoverage())))
