import { describe, expect, test } from 'vitest'
import { recorders, setTimer, startMining } from '../../test/fixtures/simulator/recorder-world.ts'
import type { NodeId } from '../core/index.ts'

// Tests how time passes in a `ManualWorld`.
//
// `recorders()` is a world with the nodes a, b and c, whose `state` lists their events. `setTimer` gives node a a timer
// with a delay, or a range of delays. The timer `beat` repeats every 100 ms, and `greet` sends "hello" to b.

describe('the clock', () => {
  test('runFor fires the timers in the order of their times, up to and including its end', () => {
    const world = recorders()
    setTimer(world, 'late', 251)
    setTimer(world, 'last', 250)
    setTimer(world, 'beat', 100)

    world.runFor(250)

    expect(world.node('a').state).toEqual(['beat at 100', 'beat at 200', 'last at 250'])
    expect(world.timers('a')).toEqual(['beat', 'late'])
  })

  test('runFor advances the clock and the date even if nothing happens', () => {
    const world = recorders({ startDate: 5000 })

    world.runFor(70)

    expect(world.node('a').env.now()).toBe(70)
    expect(world.node('a').env.date()).toBe(5070)
  })

  test('runUntilQuiet stops at the last event, and messages take no time', () => {
    const world = recorders()
    setTimer(world, 'greet', 30)

    world.runUntilQuiet()

    expect(world.node('b').state).toEqual(['hello from a at 30'])
    expect(world.now).toBe(30)
  })

  test('the seed chooses a delay within the range of the timer', () => {
    const delayWith = (seed: number): number => {
      const world = recorders({ seed })
      setTimer(world, 'once', 100, 200)
      world.runUntilQuiet()
      return world.now
    }

    const delays = [1, 2, 3, 4, 5].map(delayWith)

    expect(new Set(delays).size).toBe(5)
    expect(delays.every((delay) => delay >= 100 && delay < 200)).toBe(true)
    expect(delayWith(1)).toBe(delays[0])
  })

  test('an overdue timer does not turn the clock back', () => {
    const world = recorders()
    setTimer(world, 'once', 10)

    world.now = 500
    world.runFor(0)

    expect(world.node('a').state).toEqual(['once at 500'])
  })

  test('firing a timer by hand neither moves the clock nor tosses the coin', () => {
    // A test supplies the `coin` to control a node's random choices. The world has random delays of its own: that of a
    // timer with a range, and the time to mine a block. It must not use the coin for those.
    const tosses: NodeId[] = []
    const world = recorders({ coin: (id) => tosses.push(id) })
    setTimer(world, 'once', 100, 200)
    startMining(world)
    // `wait` returns the range with which a pending timer was set.
    expect(world.wait('a', 'once')).toEqual({ min: 100, max: 200 })

    world.fire('a', 'once')

    expect(world.node('a').state).toEqual(['once at 0'])
    expect(tosses).toEqual([])
  })
})
