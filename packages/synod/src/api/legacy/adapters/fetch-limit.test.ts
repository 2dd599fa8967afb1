import { expect, test } from 'vitest'
import { World } from '../../../simulator/index.ts'
import { withFetchLimit } from './fetch-limit.ts'
import { fetchingFile } from '../../../member/snapshots/snapshot-fetcher.ts'

// The disk of a simulated node is limited to 10 bytes of a fetched snapshot. Of 100 bytes, the rest must be dropped,
// while another file may grow beyond the limit.
test('a peer that sends an endless snapshot does not fill the disk', () => {
  let stored: readonly number[] = []
  const world = new World({
    seed: 1,
    nodes: ['a'],
    member: (_, ports) => {
      const { disk } = withFetchLimit(ports, 10)
      for (let offset = 0; offset < 100; offset += 5) disk.write(fetchingFile, offset, new Uint8Array(5))
      disk.write('journal', 100, new Uint8Array(5))
      disk.size(fetchingFile, (fetched) => disk.size('journal', (other) => (stored = [Number(fetched), Number(other)])))
      const nothing = (): undefined => undefined
      return {
        open: nothing,
        alarm: nothing,
        flush: nothing,
        arrived: nothing,
        greeted: nothing,
        refused: nothing,
      } as never
    },
  })
  world.start('a')
  world.run(100)
  expect(stored).toEqual([10, 105])
})
