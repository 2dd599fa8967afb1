import { expect, test } from 'vitest'
import { startTime, WrittenLineage } from '../../../../test/fixtures/replicate/written-lineage.ts'
import type { MemoryStore } from '../../../../../../verify/campaigns/replicate/archive/memory-store.ts'
import { deleteLineage, signOfUse } from './delete-lineage.ts'
import { aliveIn, readFamily } from './family.ts'

// Goal: a lineage counts as superseded only if a descendant has all its writes, whenever either has begun.
// Method: lineages in memory, in which the entry at index N has the time 00:00:N.

const nextDay = startTime + 86_400_000

async function aliveNames(store: MemoryStore): Promise<string[]> {
  return aliveIn(await readFamily(store, {})).map(({ name }) => name)
}

/** The parent ends at index 6, where the child has parted from it. */
function parentAndChild(): { store: MemoryStore; parent: WrittenLineage; child: WrittenLineage } {
  const parent = new WrittenLineage()
  parent.snapshot(2)
  parent.segment(2, 6)

  const child = new WrittenLineage(parent.store, 1)
  child.continues(parent, 6)
  child.snapshot(2)
  return { store: parent.store, parent, child }
}

test('a lineage is superseded despite later bookkeeping, and is alive again after a write', async () => {
  const { store, parent, child } = parentAndChild()

  parent.segment(6, 8)
  expect(await aliveNames(store)).toEqual([child.name])

  parent.writeAt(9)
  parent.segment(8, 9)
  expect(await aliveNames(store)).toEqual([parent.name, child.name])
})

test.each<[string, (parent: WrittenLineage) => unknown]>([
  ['was skipped', (parent) => parent.segment(8, 9)],
  ['is damaged', (parent) => parent.store.objects.set(parent.segment(6, 9), new Uint8Array())],
  ['is missing', (parent) => parent.latest(9)],
])('a lineage is alive if its log after the parting %s', async (_, spoil) => {
  const { store, parent, child } = parentAndChild()

  spoil(parent)

  expect(await aliveNames(store)).toEqual([parent.name, child.name])
})

test('a lineage without a parent, or without a snapshot, supersedes nothing', async () => {
  const { store, child } = parentAndChild()
  const unrelated = new WrittenLineage(store, 2)
  const unfinished = new WrittenLineage(store, 3)

  unrelated.snapshot(2)
  unfinished.continues(child, 2)
  unfinished.segment(2, 4)

  expect(await aliveNames(store)).toEqual([child.name, unrelated.name])
})

test('a lineage stays superseded when its child is deleted in favor of a grandchild', async () => {
  const { store, child } = parentAndChild()
  const grandchild = new WrittenLineage(store, 2)
  grandchild.continues(child, 2)
  grandchild.snapshot(2)

  expect(await deleteLineage(store, child.name, {})).toBe(1)

  expect(await aliveNames(store)).toEqual([grandchild.name])
})

test('only a lineage that is superseded, and was not written recently, counts as unused', async () => {
  const { store, parent, child } = parentAndChild()

  expect(await signOfUse(store, child.name, nextDay, {})).toContain('no other lineage has all its writes')
  expect(await signOfUse(store, parent.name, startTime + 60_000, {})).toContain('less than 10 minutes ago')
  expect(await signOfUse(store, parent.name, nextDay, {})).toBeUndefined()
  await expect(signOfUse(store, '2027', nextDay, {})).rejects.toThrow('has no lineage "2027"')

  parent.writeAt(7)
  parent.segment(6, 7)
  expect(await signOfUse(store, parent.name, nextDay, {})).toContain('last written at 2027-01-02T00:00:07')
})
