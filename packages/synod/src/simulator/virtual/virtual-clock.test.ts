import { describe, expect, test } from 'vitest'
import { Schedule } from '../plan/schedule.ts'
import { VirtualClock } from './virtual-clock.ts'

/**
 * A clock that initially reads `skew`, and the world times at which its alarm rang. World time is the true time of the
 * simulation, which the schedule keeps.
 */
function createClock(skew = 0): { readonly schedule: Schedule; readonly clock: VirtualClock; readonly rang: number[] } {
  const schedule = new Schedule()
  const rang: number[] = []
  return { schedule, clock: new VirtualClock(schedule, skew, () => rang.push(schedule.now)), rang }
}

/** Runs all events up to this world time. */
function run(schedule: Schedule, until: number): void {
  while (schedule.step(until));
}

describe('a machine’s clock', () => {
  test('starts at any value, and advances with world time', () => {
    const { schedule, clock } = createClock(5000)

    run(schedule, 100)

    expect(clock.now()).toBe(5100)
  })

  test('fires once, at the most recently requested time', () => {
    const { schedule, clock, rang } = createClock()

    clock.alarm(100)
    clock.alarm(300)
    run(schedule, 1000)

    expect(rang).toEqual([300])
  })

  test('does not fire a canceled alarm', () => {
    const { schedule, clock, rang } = createClock()

    clock.alarm(100)
    clock.alarm(undefined)
    run(schedule, 1000)

    expect(rang).toEqual([])
  })

  test.each([
    { rate: 1.25, firesAt: 800 },
    { rate: 0.8, firesAt: 1250 },
  ])('fires an alarm for 1000 ms at world time $firesAt if it runs at rate $rate', ({ rate, firesAt }) => {
    const { schedule, clock, rang } = createClock()
    clock.alarm(1000)

    clock.drift(rate)
    run(schedule, 2000)

    expect(rang).toEqual([firesAt])
    expect(clock.now()).toBeCloseTo(2000 * rate)
  })

  test('fires due alarms immediately after a jump, and never goes back', () => {
    const { schedule, clock, rang } = createClock()
    clock.alarm(1000)
    run(schedule, 100)

    clock.jump(5000)

    expect(clock.now()).toBe(5100)
    run(schedule, 101)
    expect(rang).toEqual([100])
  })

  test('never fires early because of rounding', () => {
    // The skew, the rate and the interval are all inexact as floats. Each alarm sets the next, until world time 1000.
    const schedule = new Schedule()
    const early: number[] = []
    let due = 0
    const setNextAlarm = (): void => {
      due = clock.now() + 1 / 7
      clock.alarm(due)
    }
    const clock: VirtualClock = new VirtualClock(schedule, 0.1, () => {
      if (clock.now() < due) early.push(due)
      if (schedule.now < 1000) setNextAlarm()
    })
    clock.drift(1.0000001)

    setNextAlarm()
    run(schedule, 1000)

    expect(due).toBeGreaterThan(999)
    expect(early).toEqual([])
  })
})
