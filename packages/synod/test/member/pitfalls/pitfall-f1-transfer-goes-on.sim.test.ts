import { expect, test } from 'vitest'
import { crc32, openFrame } from '../../../src/core/index.ts'
import { readPeerMessage } from '../../../src/member/index.ts'
import { raftCodec } from '../../../src/protocols/raft/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: an interrupted snapshot transfer resumes where it stopped (renegade#634, camunda#14671). Method: every third
// chunk is lost on its first transmission, and the receiver is then partitioned for longer than its retry interval.
test('a repeatedly interrupted transfer never restarts from the beginning', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const [lagging = 'b', current = 'c'] = cluster.followers()
  // One follower misses so many writes that it needs a snapshot of many chunks.
  cluster.kill(lagging)
  cluster.puts(1, 1500, () => current)

  // `lost` has the offsets of the chunks that were dropped once. `onFrame` returns false to drop a frame.
  const lost = new Set<number>()
  const firstChunkTimes: number[] = []
  cluster.onFrame = (_from, to, frame) => {
    if (to !== lagging) return true
    // Verify the frame's checksum, and decode the message in it.
    const message = readPeerMessage(openFrame(frame, crc32), raftCodec)
    if (message.type !== 'chunk') return true

    if (message.offset === 0) firstChunkTimes.push(cluster.now)
    const chunkNumber = message.offset / message.bytes.length
    const isThirdChunk = chunkNumber % 3 === 2
    if (!isThirdChunk || lost.has(message.offset)) return true

    // Drop the chunk, and cut the receiver off for 100 ms. That is twice its retry interval of 50 ms.
    lost.add(message.offset)
    cluster.isolate(lagging)
    cluster.schedule.after(100, () => cluster.heal())
    return false
  }

  cluster.start(lagging)
  expect(cluster.run(20_000, () => cluster.logs.includes(`${lagging} info installed a snapshot`))).toBe(true)

  // The transfer was interrupted several times. Each restart would have sent the first chunk again.
  expect(lost.size).toBeGreaterThan(2)
  expect(firstChunkTimes).toHaveLength(1)
  expect(cluster.runUntilAgreed()).toBe(true)
})
