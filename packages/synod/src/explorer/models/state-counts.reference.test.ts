import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import type { Published } from './published.ts'

// Other model checkers have published how many states certain models have. Synod's tests and `npm run explore:counts`
// expect the same numbers, from a copy in testdata/. This test checks that the copy matches the original file.
//
// `npm run reference` provides the folder of the original. Each row of a file describes one search: its `distinct`
// states, the states `generated` including repeats, and its `depth`.

const ourFile = join(import.meta.dirname, '../../../testdata/state-counts/counts.json')
const publishedFile = join(inject('published')['state-counts'] ?? '', 'state-counts/counts.json')

function rowsIn(file: string): Published[] {
  return JSON.parse(readFileSync(file, 'utf8')) as Published[]
}

/** Whether a second program has confirmed any of the row's numbers. A string in `reproduced` names some of them. */
function isConfirmed({ reproduced }: Published): boolean {
  return reproduced !== false
}

function countsById(rows: readonly Published[]): Map<string, unknown> {
  return new Map(rows.map(({ id, distinct, generated, depth }) => [id, { distinct, generated, depth }]))
}

const ours = countsById(rowsIn(ourFile).filter(isConfirmed))
// Our copy must have every confirmed row of the original. An unconfirmed row is compared only if we rely on it.
const published = countsById(rowsIn(publishedFile).filter((row) => isConfirmed(row) || ours.has(row.id)))

test.each([...published])('%s', (id, counts) => {
  expect(ours.get(id)).toEqual(counts)
})
