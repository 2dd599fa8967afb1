import { describe, expect, test } from 'vitest'
import type { DetectorMessage } from './messages.ts'
import { initialDetectorState, type FailureDetector } from './detector.ts'
import { GossipDetector } from './gossip.ts'
import { initialRingState, RingDetector } from './ring.ts'
import { PerfectDetector } from './perfect.ts'
import { RecordingEnvironment, heartbeat } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// With a ◊W failure detector, each crashed process is eventually suspected by some correct process. With ◊S, it is
// suspected by all of them. Gossip turns the first kind into the second (Chandra and Toueg 1996, figure 3).
//
// Goal: the ring, gossip and perfect detectors suspect the right processes. Method: one detector of each kind, whose
// timers the test fires by name.
//
// Some tests cover the pitfalls L1, L2 and L6: known mistakes, which verify/pitfalls.md lists.

const interval = { intervalMin: 50, intervalMax: 100 }
const ringOptions = { ...interval, timeout: 200, growth: 70, grace: 10 }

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

  const alive = (sequence: number, incarnation = 1): DetectorMessage => ({ type: 'alive', sequence, incarnation })

  /** Lets the timeout for this process pass, and then its grace period. */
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

  test('after a false suspicion, increases the timeout and stops monitoring later successors (L1)', () => {
    const b = started()
    timeOut(b, 'c')
    timeOut(b, 'd')

    b.detector.receive(alive(1), 'c')

    expect(b.detector.suspected).toEqual([])
    expect([...b.env.timers.keys()].filter((timer) => timer !== 'ask')).toEqual(['silence c'])
    expect(b.env.timers.get('silence c')).toBe(ringOptions.timeout + ringOptions.growth)
  })

  test('responds to a poll from any process', () => {
    const b = started()
    takeReceivers(b)

    b.detector.receive({ type: 'ask', sequence: 1, incarnation: 1 }, 'd')

    expect(b.env.sent).toMatchObject([{ to: 'd', message: { type: 'alive' } }])
  })
})

describe('◊S from ◊W with gossip', () => {
  /** The detector of a, which wraps an inner detector with these fixed suspects. */
  function started(innerSuspects: readonly string[]): { env: RecordingEnvironment; detector: GossipDetector } {
    const inner: FailureDetector = {
      start: () => undefined,
      receive: () => undefined,
      timeout: () => undefined,
      suspects: (id) => innerSuspects.includes(id),
      suspected: innerSuspects,
    }
    const env = new RecordingEnvironment('a')
    const state = { ...initialDetectorState }
    const detector = new GossipDetector(env, ['a', 'b', 'c'], inner, { gossipMin: 50, gossipMax: 60 }, () => state)
    detector.start(1)
    return { env, detector }
  }

  /** A gossip message. Each sender numbers its messages with `sequence`. */
  const suspicions = (sequence: number, ...suspected: string[]): DetectorMessage => ({
    type: 'suspicions',
    suspected,
    sequence,
    incarnation: 1,
  })

  test('broadcasts and adopts the suspicions of its inner detector', () => {
    const { env, detector } = started(['c'])

    expect(env.sent).toMatchObject([
      { to: 'b', message: { type: 'suspicions', suspected: ['c'] } },
      { to: 'c', message: { type: 'suspicions', suspected: ['c'] } },
    ])
    expect(detector.suspected).toEqual(['c'])
  })

  test('adopts the suspicions of other processes, but never suspects itself (L2)', () => {
    const { detector } = started([])

    detector.receive(suspicions(1, 'a', 'c'), 'b')

    expect(detector.suspected).toEqual(['c'])
  })

  test('stops suspecting the sender of a gossip message (L2)', () => {
    const { detector } = started([])
    detector.receive(suspicions(1, 'c'), 'b')

    detector.receive(suspicions(1, 'b'), 'c')

    expect(detector.suspected).toEqual(['b'])
  })

  test('ignores reordered gossip (L6)', () => {
    const { detector } = started([])
    detector.receive(suspicions(2), 'b')

    detector.receive(suspicions(1, 'c'), 'b')

    expect(detector.suspected).toEqual([])
  })
})

test('the perfect detector never withdraws a suspicion', () => {
  const env = new RecordingEnvironment('a')
  const state = { ...initialDetectorState }
  const delayMax = 400
  const detector = new PerfectDetector(env, ['a', 'b'], { ...interval, delayMax }, () => state)
  detector.start(1)
  expect(env.timers.get('silence b')).toBe(interval.intervalMax + delayMax)

  env.fire(detector, 'silence b')
  detector.receive(heartbeat(1), 'b')

  expect(detector.suspected).toEqual(['b'])
})
