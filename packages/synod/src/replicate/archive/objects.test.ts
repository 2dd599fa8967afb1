import { dirname } from 'node:path/posix'
import { describe, expect, test } from 'vitest'
import { WrittenLineage } from '../../../test/fixtures/replicate/written-lineage.ts'
import { DamagedObject, EnvelopeReader, seal, unseal } from './envelope.ts'
import { keyOf, linkOf } from './layout.ts'
import { entriesAfter } from './objects.ts'
import { rangesOf } from './ranges.ts'
import { collect, listLineages, listObjects } from './reading.ts'
import { MemoryStore } from '../../../../../verify/campaigns/replicate/archive/memory-store.ts'

const key = 'lineage/log/1'
const object = seal(key, Uint8Array.of(1, 2, 3), Uint8Array.of(4, 5, 6, 7))

describe('an object', () => {
  test('is read from chunks of any size', () => {
    for (let size = 1; size <= object.length; size++) {
      const reader = new EnvelopeReader(key)
      const content: number[] = []
      for (let at = 0; at < object.length; at += size) content.push(...reader.push(object.subarray(at, at + size)))

      expect([...reader.finish(), ...content]).toEqual([1, 2, 3, 4, 5, 6, 7])
    }
  })

  test('is refused if any byte is changed, or if it is cut anywhere', () => {
    for (let at = 0; at < object.length; at++) {
      const changed = object.map((byte, place) => (place === at ? byte ^ 1 : byte))

      expect(() => unseal(key, changed)).toThrow(DamagedObject)
      expect(() => unseal(key, object.subarray(0, at))).toThrow(DamagedObject)
    }
  })

  test('is refused under another key', () => {
    expect(() => unseal('lineage/log/2', object)).toThrow(DamagedObject)
  })
})

test('a segment continues only its own history', () => {
  const entries = [11, 13].map((index) => ({ index, time: 0, check: undefined, bytes: Uint8Array.of(index) }))
  const segment = { after: { index: 10, link: 'before' }, entries }
  const indexesAfter = (index: number, link: string): number[] =>
    entriesAfter(key, segment, { index, link, time: 0 }).map((entry) => entry.index)

  expect(indexesAfter(10, 'before')).toEqual([11, 13])
  expect(indexesAfter(12, linkOf(Uint8Array.of(11)))).toEqual([13])
  expect(() => indexesAfter(10, 'other')).toThrow(DamagedObject)
  expect(() => indexesAfter(12, 'before')).toThrow(DamagedObject)
  expect(() => indexesAfter(9, 'before')).toThrow(DamagedObject)
})

test('the list of lineages leaves out other files and folders', async () => {
  const store = new MemoryStore()
  const lineages = [new WrittenLineage(store, 0), new WrittenLineage(store, 1)]
  for (const lineage of lineages) lineage.snapshot(2)
  for (const other of ['1.txt', '1/a', 'other/b']) store.objects.set(other, new Uint8Array())

  expect(await listLineages(store)).toEqual(lineages.map(({ name }) => name))
})

test('a folder holds the segments of 10,000 indexes, and a listing continues across folders', async () => {
  const store = new MemoryStore()
  const indexes = [1, 9999, 10_000, 99_999_999, 100_000_000]
  const segment = { type: 'segment', time: 0, link: linkOf(object), after: 0, needsCode: false } as const
  const keys = indexes.map((index) => keyOf('lineage', { ...segment, index }))
  for (const stored of keys) store.objects.set(stored, object)

  const listed = await collect(listObjects(store, 'lineage', 'segment', { from: 9999 }))

  expect(listed.map(({ index }) => index)).toEqual(indexes.slice(1))
  expect(keys.map((stored) => dirname(stored))).toEqual([
    'lineage/log/00000000/0000',
    'lineage/log/00000000/0000',
    'lineage/log/00000000/0001',
    'lineage/log/00000000/9999',
    'lineage/log/00000001/0000',
  ])
})

test('a range reaches the latest time that either of two overlapping leaders has recorded', () => {
  const object = { key, size: 0, link: '', needsCode: false }
  const snapshots = [{ ...object, type: 'snapshot', index: 1, time: 100 } as const]
  const segments = [
    { ...object, type: 'segment', after: 1, index: 5, time: 300 } as const,
    { ...object, type: 'segment', after: 1, index: 7, time: 200 } as const,
  ]

  expect(rangesOf({ snapshots, segments }).map(({ to }) => to)).toEqual([{ index: 7, time: 300, link: '' }])
})
