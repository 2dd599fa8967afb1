import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ModeledTree, recordChange } from '../../../test/fixtures/store/modeled-tree.ts'
import { keyBytes } from './key-text.ts'
import { KeyTable } from './key-table.ts'
import { KeyTree } from './key-tree.ts'

// Compares the B+ tree of keys with a sorted array. `ModeledTree` holds both, and each of its methods changes both. A
// deleted key stays in the tree, and only stops being counted. A removed key is gone.
//
// The tree holds only the keys' numbers. A `KeyTable` has the text of each, and knows whether it still `exists`.

const aText = fc.oneof(
  fc.integer({ min: 0, max: 999 }).map((number) => `key${number}`),
  fc.string({ unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)), maxLength: 3 }),
)
/** One end of an interval. Undefined means no bound. */
const aBound = fc.option(aText, { nil: undefined })

/**
 * Keys are added and removed in waves, so that nodes split and merge at every level. `addRun` adds consecutive keys
 * from that number on. `deleteFrom`, `removeFrom` and `checkFrom` each begin an interval that ends at `to`.
 */
const aStep = fc.oneof(
  { weight: 3, arbitrary: fc.record({ add: fc.array(aText, { maxLength: 300 }) }) },
  {
    weight: 2,
    arbitrary: fc.record({ addRun: fc.integer({ min: 0, max: 900 }), length: fc.integer({ min: 1, max: 900 }) }),
  },
  { weight: 2, arbitrary: fc.record({ deleteFrom: aBound, to: aBound }) },
  { weight: 3, arbitrary: fc.record({ removeFrom: aBound, to: aBound }) },
  { weight: 2, arbitrary: fc.record({ checkFrom: aText, to: aBound, most: fc.integer({ min: 1, max: 50 }) }) },
)

/** Checks the count of an interval, and scans of at most `most` keys, against the model. */
function expectOrdered(subject: ModeledTree, start: string, end: string | undefined, most: number): void {
  const { tree, table } = subject
  const wanted = subject.within(start, end)

  // `push` returns the new length, so each scan goes on until it has `most` keys.
  const found: number[] = []
  tree.scan(start, end, (key) => found.push(key) < most)
  expect(found.map((key) => table.text(key))).toEqual(wanted.slice(0, most).map((key) => key.text))

  const existing = wanted.filter((key) => key.exists)
  expect(tree.countBetween(start, end)).toBe(existing.length)

  const foundExisting: number[] = []
  tree.scanExisting(start, end, (key) => foundExisting.push(key) < most)
  expect(foundExisting.map((key) => table.text(key))).toEqual(existing.slice(0, most).map((key) => key.text))
}

type Step = typeof aStep extends fc.Arbitrary<infer Value> ? Value : never

function runStep(subject: ModeledTree, step: Step): void {
  if ('add' in step) {
    for (const text of step.add) subject.put(text)
  } else if ('addRun' in step) {
    for (let i = 0; i < step.length; i++) subject.put(`key${String(step.addRun + i).padStart(4, '0')}`)
  } else if ('deleteFrom' in step) {
    for (const key of subject.within(step.deleteFrom ?? '', step.to)) subject.delete(key.text)
  } else if ('removeFrom' in step) {
    for (const key of subject.within(step.removeFrom ?? '', step.to)) subject.remove(key.text)
  } else {
    expectOrdered(subject, step.checkFrom, step.to, step.most)
  }
}

test('the tree orders and counts keys like a sorted array', () => {
  fc.assert(
    fc.property(fc.array(aStep, { minLength: 1, maxLength: 14 }), (steps) => {
      const subject = new ModeledTree()
      for (const step of steps) {
        runStep(subject, step)

        expectOrdered(subject, '', undefined, Infinity)
        const existing = subject.within('', undefined).filter((key) => key.exists)
        expect(subject.tree.count).toBe(existing.length)
      }
    }),
    { numRuns: 60 },
  )
})

test('the first existing key is found without scanning the deleted keys before it', () => {
  let keysVisited = 0
  class CountingTable extends KeyTable {
    override exists(key: number): boolean {
      keysVisited++
      return super.exists(key)
    }
  }
  const table = new CountingTable()
  const tree = new KeyTree(table)

  // Add 20,000 keys, and delete all but one. A deletion is recorded in the table, and `recount` then lowers the tree's
  // counts of existing keys.
  for (let i = 0; i < 20_000; i++) {
    const text = String(i).padStart(6, '0')
    const key = table.add(keyBytes(text))
    recordChange(table, key, { exists: true })
    tree.insert(key, text)
    if (i === 19_000) continue
    recordChange(table, key, { exists: false })
    tree.recount(text, -1)
  }

  keysVisited = 0
  const found: string[] = []
  tree.scanExisting('', undefined, (key) => {
    found.push(table.text(key))
    return false
  })

  expect(found).toEqual(['019000'])
  // Only the keys in its own leaf are visited.
  expect(keysVisited).toBeLessThan(100)
})

test('30,000 keys are added and removed in scattered order, and leave nothing behind', () => {
  const subject = new ModeledTree()
  const total = 30_000

  // Multiplying by a prime that does not divide `total`, such as 7919 or 31, visits every number once.
  for (let i = 0; i < total; i++) subject.put(`key${(i * 7919) % total}`)
  expect(subject.tree.countBetween('', undefined)).toBe(total)
  // The numbers that begin with 5 are 5, 50 to 59, 500 to 599, and 5000 to 5999.
  expect(subject.tree.countBetween('key5', 'key6')).toBe(1111)

  for (let i = 0; i < total; i++) subject.remove(`key${(i * 31) % total}`)
  expect(subject.tree.count).toBe(0)
  subject.tree.scan('', undefined, () => expect.fail('no key is left'))
  expect(subject.table.size).toBe(0)
})
