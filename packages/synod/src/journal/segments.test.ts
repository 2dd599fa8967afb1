import { expect, test } from 'vitest'
import type { Disk } from '../core/index.ts'
import { Segments } from './segments.ts'

const segmentBytes = 16 * 1024 * 1024
const ignored = (): void => undefined

// The journal is a series of files, called segments. Compaction releases those that the log no longer needs. Their files
// are kept for reuse, but only as long as all of the journal's files together take no more than 512 MiB.
test('compaction immediately frees the space of a backlog beyond 512 MiB', () => {
  const removed: string[] = []
  const disk: Partial<Disk> = {
    remove: (name, done) => {
      removed.push(name)
      done(undefined)
    },
    syncDirectory: (done) => done(undefined),
  }

  const callbacks = { ready: ignored, room: ignored, failed: ignored }
  const segments = new Segments(disk as Disk, segmentBytes, callbacks)

  // Start with a backlog of 200 segments, or 3200 MiB. Each is described by its header (`head`). Only `index` matters
  // here, which is the log index at which the segment began: 0 to 199.
  const head = { version: 3, seed: 0, epoch: 1, length: 4096, checkpoint: new Uint8Array(0) }
  const heads = Array.from({ length: 200 }, (_, i) => ({ ...head, id: i + 1, index: i, start: i * segmentBytes }))
  const spareFiles: [] = []
  segments.restore(heads, spareFiles, segmentBytes)
  // The file for the next segment is already prepared.
  segments.nextReady = true

  // `cut` compacts the log through index 198, which releases all but the last two segments.
  segments.cut(198)

  const filesLeft = heads.length + 1 - removed.length // Including the next segment's file.
  expect(filesLeft * segmentBytes).toBe(512 * 1024 * 1024)
})
