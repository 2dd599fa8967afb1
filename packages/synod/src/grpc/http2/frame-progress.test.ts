import { expect, test } from 'vitest'
import { FrameProgress } from './frame-progress.ts'

// A connection closes if one frame takes too long to arrive. It regularly calls `measureUnfinished(now, isUnfinished)`,
// which returns for how many milliseconds the current frame has been incomplete.

test('the first frame is timed from the start of the connection, and later ones from when they are first seen', () => {
  const openedAt = 5000
  const progress = new FrameProgress(openedAt)
  const unfinished = true
  const finished = false

  expect(progress.measureUnfinished(5100, unfinished)).toBe(100)
  expect(progress.measureUnfinished(5300, unfinished)).toBe(300)

  // The connection counts the frames that have begun, and another one begins now.
  progress.begun++
  expect(progress.measureUnfinished(5400, unfinished)).toBe(0)
  expect(progress.measureUnfinished(5600, unfinished)).toBe(200)

  // That frame is complete.
  expect(progress.measureUnfinished(5700, finished)).toBe(0)
})
