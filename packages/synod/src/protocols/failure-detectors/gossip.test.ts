import { describe, expect, test } from 'vitest'
import type { DetectorMessage } from './messages.ts'
import { initialDetectorState, type FailureDetector } from './detector.ts'
import { GossipDetector } from './gossip.ts'
import { RecordingEnvironment } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// With a ◊W failure detector, each crashed process is eventually suspected by some correct process. With ◊S, it is
// suspected by all of them. Gossip turns the first kind into the second (Chandra and Toueg 1996, figure 3).
//
// The tests check how one detector spreads and adopts suspicions. L2 and L6 are pitfalls in verify/pitfalls.md.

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

  test('pitfall L2: adopts the suspicions of other processes, but never suspects itself', () => {
    const { detector } = started([])

    detector.receive(suspicions(1, 'a', 'c'), 'b')

    expect(detector.suspected).toEqual(['c'])
  })

  test('pitfall L2: stops suspecting the sender of a gossip message', () => {
    const { detector } = started([])
    detector.receive(suspicions(1, 'c'), 'b')

    detector.receive(suspicions(1, 'b'), 'c')

    expect(detector.suspected).toEqual(['b'])
  })

  test('pitfall L6: ignores reordered gossip', () => {
    const { detector } = started([])
    detector.receive(suspicions(2), 'b')

    detector.receive(suspicions(1, 'c'), 'b')

    expect(detector.suspected).toEqual([])
  })
})
