import { expect, test } from 'vitest'
import { World } from '../../../simulator/index.ts'
import { withFetchLimit } from './fetch-limit.ts'
import { fetchingFile } from '../../../member/snapshots/snapshot-fetcher.ts'

// `withFetchLimit` wraps a member's ports: its clock, disk and network. The wrapped disk drops writes beyond the limit,
// but only in `fetchingFile`, which receives the snapshot that the member fetches from a peer.

const nothing = (): undefined => undefined
/** The simulator needs a member to run on each node. This one ignores all events. */
const idleMember = {
  open: nothing,
  alarm: nothing,
  flush: nothing,
  arrived: nothing,
  greeted: nothing,
  refused: nothing,
}

test('a peer that sends an endless snapshot does not fill the disk', () => {
  const fetchBytesMax = 10
  const sizes: { snapshot?: number; journal?: number } = {}

  // The simulated world serves only to provide a disk. It calls `member` when the node starts.
  const world = new World({
    seed: 1,
    nodes: ['a'],
    member: (_, ports) => {
      const { disk } = withFetchLimit(ports, fetchBytesMax)

      // A snapshot of 100 bytes arrives in pieces. Another file also grows beyond the limit.
      for (let offset = 0; offset < 100; offset += 5) disk.write(fetchingFile, offset, new Uint8Array(5))
      disk.write('journal', 100, new Uint8Array(5))

      disk.size(fetchingFile, (size) => (sizes.snapshot = Number(size)))
      disk.size('journal', (size) => (sizes.journal = Number(size)))
      return idleMember as never
    },
  })
  world.start('a')
  world.run(100)

  expect(sizes).toEqual({ snapshot: fetchBytesMax, journal: 100 + 5 })
})
