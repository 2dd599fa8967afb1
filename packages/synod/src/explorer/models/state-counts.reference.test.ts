import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import type { Published } from './published.ts'

// Goal: our copy of the published state counts, which the tests and `npm run explore:counts` expect, matches the
// original. `npm run reference` provides the folder of the original.

const ourFile = join(import.meta.dirname, '../../../testdata/state-counts/counts.json')
const publishedFile = join(inject('published')['state-counts'] ?? '', 'state-counts/counts.json')

/**
 * Reads the counts by row ID. It skips a row that no second program has confirmed (`reproduced: false`), unless
 * `wantedAnyway` has that row's ID.
 */
function figures(file: string, wantedAnyway: ReadonlyMap<string, unknown> = new Map()): Map<string, unknown> {
  const rows = JSON.parse(readFileSync(file, 'utf8')) as Published[]
  const counted = rows.filter(({ id, reproduced }) => reproduced !== false || wantedAnyway.has(id))
  return new Map(counted.map(({ id, distinct, generated, depth }) => [id, { distinct, generated, depth }]))
}

const expected = figures(ourFile)
const published = figures(publishedFile, expected)

test.each([...published])('%s', (id, counts) => {
  expect(expected.get(id)).toEqual(counts)
})
