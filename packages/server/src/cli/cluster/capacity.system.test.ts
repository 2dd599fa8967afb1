import { expect, onTestFinished, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { defaultQuota } from '../../base/memory.ts'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import { capacityText } from './capacity.ts'

// Goal: the capacity that `start` and `doctor` report is correct. Method: machines on which each limit is reached
// first, and a member that is filled with the reported number of keys.
//
// `OneNode` gives a server with the real API, but with a fake replica in place of a cluster.

const gibibyte = 2 ** 30

// Sizes are in GiB, and `heap` is the store's share of the heap. A "small key" has 128 bytes together with its value.
// The capacity in small keys is the lowest of three numbers:
//
// - The data size / 256, as the store adds 128 bytes to each key. The data size is the quota, or a third of the
//   machine's memory if that is less. For example, 2 GiB / 256 = 8,388,608.
// - The heap / 20, as each key takes 20 bytes of it. For example, 0.5 GiB / 20 = 26,843,545.
// - The fixed maximum of 2^25 = 33,554,432.
test.each([
  {
    limit: 'the quota',
    quota: 2,
    heap: 2,
    machine: 24,
    expected: /^capacity for 2\.0 GiB .* 8,388,608 small keys .* the quota/,
  },
  {
    limit: "the machine's memory",
    quota: 8,
    heap: 2,
    machine: 12,
    expected:
      /^capacity for 4\.0 GiB .* 16,777,216 small keys .* a third of the 12\.0 GiB of memory .* quota of 8\.0 GiB$/,
  },
  {
    limit: 'the heap',
    quota: 8,
    heap: 0.5,
    machine: 24,
    expected: /^capacity for 8\.0 GiB .* 26,843,545 small keys .* the Node\.js heap, .* 512\.0 MiB/,
  },
  {
    limit: 'the key count',
    quota: 16,
    heap: 2,
    machine: 64,
    expected: /^capacity for 16\.0 GiB .* 33,554,432 small keys .* the maximum number of keys/,
  },
])('the capacity is limited by $limit', ({ quota, heap, machine, expected }) => {
  const config = { quotaBytes: quota * gibibyte, storeHeapBytes: heap * gibibyte }

  expect(capacityText(config, { heapBytes: Infinity, machineBytes: machine * gibibyte })).toMatch(expected)
})

test('if memory lowered the default quota, memory is reported as the limit', () => {
  const memory = { heapBytes: Infinity, machineBytes: gibibyte }
  const config = { quotaBytes: defaultQuota(memory), storeHeapBytes: gibibyte }

  expect(capacityText(config, memory)).toMatch(/^capacity for 341\.3 MiB .* a third of the 1\.0 GiB/)
})

test('a member is full at the reported number of keys, and not before', async () => {
  const node = await new OneNode({ quotaBackendBytes: 1_000_000 }).start()
  onTestFinished(async () => node.stop())
  // With so little heap, the member is full after a few keys.
  const config = Object.assign(node.config, { storeHeapBytes: 10_000 })
  const { member, space } = node.etcd
  const { store } = member

  // Write until the member reports that it is short of memory. Each key has 28 bytes and each value 100, which is the
  // size of a "small key".
  for (let i = 0; space.memoryShortage() === undefined; i++)
    store.apply(putOf(Buffer.from(String(i).padStart(28)), new Uint8Array(100)))

  const memory = { heapBytes: Infinity, machineBytes: gibibyte }
  const expected = ` ${store.tree.count} small keys`
  expect(capacityText(config, memory)).toContain(expected)
  // With enough heap, a quota of exactly the store's size must give the same number.
  expect(capacityText({ quotaBytes: store.sizeBytes, storeHeapBytes: gibibyte }, memory)).toContain(expected)
})
