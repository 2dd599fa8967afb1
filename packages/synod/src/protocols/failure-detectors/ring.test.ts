import { describe, expect, test } from 'vitest'
import { initialRingState, RingDetector } from './ring.ts'
import { RecordingEnvironment } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// In the ring detector, each process polls only its first trusted successor, and the suspects before that one. So each
// crashed process is eventually suspected by some correct process, but not by all. This class of detector is called ◊W.
//
// The tests fire one detector's timers by name. L1 is a pitfall in verify/pitfalls.md.

const ringOptions = { intervalMin: 50, intervalMax: 100, timeout: 200, growth: 70, grace: 10 }

describe('◊W with a ring', () => {
  /** The detector of b, in the ring a, b, c, d. It polls when it starts, and whenever its timer `ask` fires. */
  function started(): { env: RecordingEnvironment; detector: RingDetector } {
    const env = new RecordingEnvironment('b')
    const state = { ...initialRingState }
    const detector = new RingDetector(env, ['a', 'b', 'c', 'd'], ringOptions, () => state)
    detector.start(1)
    return { env, detector }
  }

  /** The receivers of the messages that were sent since the last call. */
  function takeReceivers({ env }: ReturnType<typeof started>): string {
    const sent = env.sent.splice(0)
    return sent.map(({ to }) => to).join(' ')
  }

  /** Lets the timeout for this process pass (the timer `silence`), and then its grace period (the timer `doubt`). */
  function timeOut({ env, detector }: ReturnType<typeof started>, id: string): void {
    env.fire(detector, `silence ${id}`)
    env.fire(detector, `doubt ${id}`)
  }

  test('polls its successors only up to the first one that it trusts', () => {
    const b = started()
    expect(takeReceivers(b)).toBe('c')

    timeOut(b, 'c')
    b.env.fire(b.detector, 'ask')
    expect(takeReceivers(b)).toBe('c d')

    timeOut(b, 'd')
    timeOut(b, 'a')
    b.env.fire(b.detector, 'ask')
    expect(takeReceivers(b)).toBe('c d a')
    expect(b.detector.suspected).toEqual(['a', 'c', 'd'])
  })

  test('pitfall L1: after a false suspicion, increases the timeout and stops monitoring later successors', () => {
    const b = started()
    timeOut(b, 'c')
    timeOut(b, 'd')

    b.detector.receive({ type: 'alive', sequence: 1, incarnation: 1 }, 'c')

    expect(b.detector.suspected).toEqual([])
    expect([...b.env.timers.keys()].filter((timer) => timer !== 'ask')).toEqual(['silence c'])
    expect(b.env.timers.get('silence c')).toBe(ringOptions.timeout + ringOptions.growth)
  })

  test('responds to a poll from any process', () => {
    const b = started()
    takeReceivers(b) // Discards the first poll.

    b.detector.receive({ type: 'ask', sequence: 1, incarnation: 1 }, 'd')

    expect(b.env.sent).toMatchObject([{ to: 'd', message: { type: 'alive' } }])
  })
})
