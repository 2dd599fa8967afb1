import { expect, test } from 'vitest'
import { QuickSyncs } from './quick-syncs.ts'

// Goal: the main thread waits for a disk only if it was recently quick, and no other request is likely to be delayed.
// Method: synthetic times. `QuickSyncs` allows a sync on the main thread only if all of these hold:
//
// - The moving average of the syncs' durations is at most 0.75 ms. It starts at 7.5 ms, and each sync moves it a
//   sixteenth of the way to that sync's own duration.
// - The sync covers at most 2048 bytes.
// - Since the last sync, at most 100 ms have passed, and the event loop was busy for at most 1 ms of them.

/** An event loop that syncs a file again and again. All times are in milliseconds. */
class Loop {
  readonly syncs = new QuickSyncs()
  private time = { now: 0, idle: 0 }

  /**
   * Simulates a sync of `bytes` bytes that `takes` this long. It begins `pause` after the last one, and the event loop
   * is busy for `work` of that time. Returns true if the main thread runs it, and false if the thread pool does. The
   * defaults are a quick disk with a single client.
   */
  sync({ takes = 0.2, bytes = 400, pause = 1, work = 0.3 } = {}) {
    const began = { now: this.time.now + pause, idle: this.time.idle + pause - work }
    const isOnMainThread = this.syncs.allows(bytes, began)

    this.time = { now: began.now + takes, idle: began.idle }
    this.syncs.ended(began, this.time)
    return isOnMainThread
  }

  /** Repeats quick syncs until the main thread runs one. Returns how many ran in the pool before that. */
  syncUntilOnMainThread() {
    let count = 0
    while (!this.sync()) count++
    return count
  }
}

test('a disk has to show that it is quick, and to show it again after one slow sync', () => {
  const loop = new Loop()

  // With syncs of 0.2 ms, the average needs about 40 of them to fall from 7.5 ms to 0.75 ms.
  expect(loop.syncUntilOnMainThread()).toBeGreaterThan(30)

  // The main thread runs this sync, because nothing shows in advance that it will be slow.
  expect(loop.sync({ takes: 1000 })).toBe(true)
  // The slow sync has raised the average to about 63 ms, from which it needs over 70 syncs to fall again.
  expect(loop.syncUntilOnMainThread()).toBeGreaterThan(60)
})

test('the main thread never waits for a disk that takes a millisecond', () => {
  const loop = new Loop()

  expect(Array.from({ length: 1000 }, () => loop.sync({ takes: 1 }))).not.toContain(true)
})

test.each([
  ['many bytes', { bytes: 10_000 }],
  ['a busy event loop', { pause: 5, work: 4 }],
  ['a long pause', { pause: 5000 }],
])('%s: the sync runs in the pool', (_, circumstances) => {
  const loop = new Loop()
  loop.syncUntilOnMainThread()

  expect(loop.sync(circumstances)).toBe(false)
  // The next ordinary sync is on the main thread again.
  expect(loop.sync()).toBe(true)
})
