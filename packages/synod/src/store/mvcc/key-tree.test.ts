import fc from 'fast-check'
import { expect, test } from 'vitest'
import { keyBytes } from './key-text.ts'
import { KeyTable } from './key-table.ts'
import { KeyTree } from './key-tree.ts'

// Compares the B+ tree of keys with a sorted array. A deleted key stays in the tree, and only stops being counted. A
// removed key is gone. The tree learns from the table whether a key exists: `table.push(id, place, exists)` records a
// put (true) or a deletion (false). The place is a position in the revision log, which does not matter here.

interface Key {
  readonly id: number
  readonly text: string
  exists: boolean
}

const aText = fc.oneof(
  fc.integer({ min: 0, max: 999 }).map((number) => `key${number}`),
  fc.string({ unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)), maxLength: 3 }),
)
const aBound = fc.option(aText, { nil: undefined })

/**
 * Keys are added and removed in waves, so that nodes split and merge at every level. `addRun` adds consecutive keys
 * from that number on. `delete`, `remove` and `count` each have the first key of an interval that ends at `to`.
 */
const aStep = fc.oneof(
  { weight: 3, arbitrary: fc.record({ add: fc.array(aText, { maxLength: 300 }) }) },
  {
    weight: 2,
    arbitrary: fc.record({ addRun: fc.integer({ min: 0, max: 900 }), length: fc.integer({ min: 1, max: 900 }) }),
  },
  { weight: 2, arbitrary: fc.record({ delete: aBound, to: aBound }) },
  { weight: 3, arbitrary: fc.record({ remove: aBound, to: aBound }) },
  { weight: 2, arbitrary: fc.record({ count: aText, to: aBound, most: fc.integer({ min: 1, max: 50 }) }) },
)

/** A tree, and a map with the same keys as its model. Each method changes both. */
class ModeledTree {
  readonly table = new KeyTable()
  readonly tree = new KeyTree(this.table)
  readonly keys = new Map<string, Key>()

  put(text: string): void {
    const known = this.keys.get(text)
    if (known === undefined) {
      const id = this.table.add(keyBytes(text))
      this.table.push(id, 1, true)
      this.keys.set(text, { id, text, exists: true })
      this.tree.insert(id, text)
    } else if (!known.exists) {
      known.exists = true
      this.table.push(known.id, 1, true)
      this.tree.recount(text, 1)
    }
  }

  delete(text: string): void {
    const known = this.keys.get(text)
    if (known?.exists !== true) return
    known.exists = false
    this.table.push(known.id, 1, false)
    this.tree.recount(text, -1)
  }

  remove(text: string): void {
    this.delete(text)
    this.tree.remove(text)
    this.table.remove(this.keys.get(text)?.id ?? 0)
    this.keys.delete(text)
  }

  /** The model's keys in an interval, in order, including deleted ones. */
  within(start: string, end: string | undefined): Key[] {
    const sorted = [...this.keys.values()].toSorted((a, b) => (a.text < b.text ? -1 : 1))
    return sorted.filter((key) => key.text >= start && (end === undefined || key.text < end))
  }
}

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
  } else if ('delete' in step) {
    for (const key of subject.within(step.delete ?? '', step.to)) subject.delete(key.text)
  } else if ('remove' in step) {
    for (const key of subject.within(step.remove ?? '', step.to)) subject.remove(key.text)
  } else {
    expectOrdered(subject, step.count, step.to, step.most)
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

  // Add 20,000 keys, and delete all but one.
  for (let i = 0; i < 20_000; i++) {
    const text = String(i).padStart(6, '0')
    const key = table.add(keyBytes(text))
    table.push(key, 1, true)
    tree.insert(key, text)
    if (i === 19_000) continue
    table.push(key, 1, false)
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
