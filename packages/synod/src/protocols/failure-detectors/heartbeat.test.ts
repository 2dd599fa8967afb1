import { describe, expect, test } from 'vitest'
import { freshness, initialDetectorState } from './detector.ts'
import { HeartbeatDetector, initialHeartbeatState, type HeartbeatState } from './heartbeat.ts'
import { RecordingEnvironment, heartbeat } from '../../../test/fixtures/failure-detectors/recording-environment.ts'

// Goal: the eventually perfect (◊P) heartbeat detector increases its timeout after each false suspicion, does not
// suspect others because of its own pause, and recognizes restarts (pitfalls L1, L5 and L6 in verify/pitfalls.md).
// Method: the test fires the detector's timers by name.
//
// `heartbeat(sequence, incarnation = 1)` is a message from a peer. The incarnation counts the peer's starts.

const options = { intervalMin: 50, intervalMax: 100, timeout: 200, growth: 70, grace: 10 }

/** The detector of process a, in its first incarnation. */
function started(): { env: RecordingEnvironment; detector: HeartbeatDetector; state: HeartbeatState } {
  const env = new RecordingEnvironment('a')
  const state = { ...initialHeartbeatState }
  const detector = new HeartbeatDetector(env, ['a', 'b', 'c'], options, () => state)
  detector.start(1)
  return { env, detector, state }
}

/** Lets the timeout for this process pass (the timer `silence`), and then its grace period (the timer `doubt`). */
function timeOut({ env, detector }: ReturnType<typeof started>, id: string): void {
  env.fire(detector, `silence ${id}`)
  env.fire(detector, `doubt ${id}`)
}

describe('◊P with heartbeats', () => {
  test('sends periodic heartbeats to all other processes', () => {
    const { env, detector } = started()

    env.fire(detector, 'beat')

    // The first heartbeats were sent at the start.
    expect(env.sent.map(({ to, message }) => `${to} ${message.type} ${message.sequence}`)).toEqual([
      'b heartbeat 1',
      'c heartbeat 1',
      'b heartbeat 2',
      'c heartbeat 2',
    ])
  })

  test('suspects the silent process, and no other', () => {
    const a = started()

    timeOut(a, 'b')

    expect(a.detector.suspected).toEqual(['b'])
  })

  test('pitfall L1: increases the timeout after every false suspicion', () => {
    const a = started()

    // The timeout starts at 200 ms, and grows by 70 ms each time.
    for (const [i, timeout] of [270, 340, 410].entries()) {
      timeOut(a, 'b')
      a.detector.receive(heartbeat(i + 1), 'b')
      expect(a.detector.suspected).toEqual([])
      expect(a.env.timers.get('silence b')).toBe(timeout)
    }
    expect(a.env.timers.get('silence c')).toBe(options.timeout)
  })

  test('pitfall L5: processes pending heartbeats after its own pause, before suspecting anyone', () => {
    const { env, detector } = started()

    // When the process resumes, its timers fire before it reads the messages that arrived during the pause.
    for (const id of ['b', 'c']) env.fire(detector, `silence ${id}`)
    for (const id of ['b', 'c']) detector.receive(heartbeat(1), id)

    expect(detector.suspected).toEqual([])
    expect([...env.timers.keys()]).not.toContain('doubt b')
  })

  test('pitfall L6: trusts a restarted process again without increasing its timeout', () => {
    const a = started()
    a.detector.receive(heartbeat(5, 1), 'b')
    timeOut(a, 'b')

    a.detector.receive(heartbeat(1, 2), 'b')

    expect(a.detector.suspected).toEqual([])
    expect(a.env.timers.get('silence b')).toBe(options.timeout)
  })

  test('pitfall L6: ignores reordered heartbeats and those from an earlier incarnation', () => {
    const a = started()
    a.detector.receive(heartbeat(3, 2), 'b')
    timeOut(a, 'b')

    a.detector.receive(heartbeat(9, 1), 'b')
    a.detector.receive(heartbeat(2, 2), 'b')

    expect(a.detector.suspected).toEqual(['b'])
  })
})

test('a duplicate of the last heartbeat is stale', () => {
  const stamp = { incarnation: 1, sequence: 5 }
  expect(freshness({ ...initialDetectorState, heard: { b: stamp } }, stamp, 'b')).toBe('stale')
})
