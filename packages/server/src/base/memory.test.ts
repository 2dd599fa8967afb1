import { expect, test } from 'vitest'
import { defaultQuota, memoryHere, quotaWarning, storeHeapMax } from './memory.ts'

const gibibyte = 1024 ** 3
/** A machine with this much memory, whose process has a heap limit of 4 GiB. */
const machine = (gibibytes: number): { heapBytes: number; machineBytes: number } => ({
  heapBytes: 4 * gibibyte,
  machineBytes: gibibytes * gibibyte,
})

test('the store may use half of the available heap, and always at least a part of it', () => {
  // Half of what is left of 4 GiB, after 160 MiB for everything but the store.
  expect(storeHeapMax(machine(16)) / gibibyte).toBeCloseTo(1.92)

  // On a tiny heap, an eighth.
  expect(storeHeapMax({ heapBytes: 1000, machineBytes: 1000 })).toBe(125)
})

// The quota limits the size of the store's data. While a member receives a snapshot, it may need three times as much.
test('the default quota is a third of the memory, and at most 2 GiB', () => {
  const quotaInGibibytes = (memoryInGibibytes: number): number => defaultQuota(machine(memoryInGibibytes)) / gibibyte

  expect(quotaInGibibytes(1)).toBeCloseTo(1 / 3)
  expect(quotaInGibibytes(3)).toBeCloseTo(1)
  expect(quotaInGibibytes(6)).toBeCloseTo(2)
  expect(quotaInGibibytes(64)).toBeCloseTo(2)
})

test('only a quota that may not fit in memory causes a warning', () => {
  for (const size of [1, 6, 64]) expect(quotaWarning(defaultQuota(machine(size)), machine(size))).toBeUndefined()
  expect(quotaWarning(8 * gibibyte, machine(24))).toBeUndefined()
  expect(quotaWarning(8 * gibibyte, machine(12))).toContain(
    'a store of 8.0 GiB may need 24.0 GiB of memory, but this machine or container has 12.0 GiB',
  )
})

test('the memory limits of this process are plausible', () => {
  const { heapBytes, machineBytes } = memoryHere()

  expect(heapBytes).toBeGreaterThan(0)
  expect(machineBytes).toBeGreaterThan(heapBytes / 100)
  expect(machineBytes).toBeLessThan(2 ** 53)
})
