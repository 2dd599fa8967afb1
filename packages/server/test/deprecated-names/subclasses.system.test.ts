import { expect, test } from 'vitest'
import { Part } from 'synod'
import type { NodeId } from 'synod'
import { initialDetectorState, PerfectDetector } from 'synod/failure-detectors'
import type { Stamp } from 'synod/failure-detectors'
import { doNothing } from '../fixtures/deprecated-names/first-release.ts'

// Programs for the first release (commit 78bc5fe) must still compile and work. These extend its classes, and use their
// protected members under the former names.

test('a part reads its state as `own`', () => {
  class Counter extends Part<{ count: number }> {
    next(): number {
      return ++this.own.count
    }
  }
  const state = { count: 1 }

  const returned = new Counter(() => state).next()

  expect(returned).toBe(2)
  expect(state.count).toBe(2)
})

test('a detector may override `beat` and `hear`', () => {
  const calls: string[] = []
  class Logged extends PerfectDetector {
    protected override beat(): void {
      calls.push('beat')
      super.beat()
    }
    protected override hear(stamp: Stamp, from: NodeId): ReturnType<PerfectDetector['hear']> {
      calls.push(`hear ${from}`)
      return super.hear(stamp, from)
    }
  }

  const send = (to: NodeId): void => void calls.push(`send ${to}`)
  const env = { self: 'a', send, sendAhead: send, setTimer: doNothing, clearTimer: doNothing, choose: () => 0 }
  const state = { ...initialDetectorState }
  const detector = new Logged(env, ['a', 'b'], { intervalMin: 1, intervalMax: 2, delayMax: 3 }, () => state)

  // Starting sends a heartbeat (`beat`), and receiving one calls `hear`.
  const incarnation = 1
  detector.start(incarnation)
  detector.receive({ type: 'heartbeat', incarnation: 1, sequence: 1 }, 'b')

  expect(calls).toEqual(['beat', 'send b', 'hear b'])
  expect(state.heard).toEqual({ b: { incarnation: 1, sequence: 1 } })
})
