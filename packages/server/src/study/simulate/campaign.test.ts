import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { hourLongRun } from '../../../test/fixtures/study/made-up-run.ts'
import { campaign, type Runner } from './campaign.ts'
import { Coverage } from './reports/coverage.ts'
import type { Result } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'

// A campaign of `synod simulate` hands seeds to threads, and adds up their runs in a `Coverage`. Its result is the
// lowest seed that fails, whichever thread is faster, and no seed before it is left out.
//
// No simulation runs here. `hourLongRun` makes up a seed's result, which covers one simulated hour.

/** Fake threads that hold back some seeds, and complete all others at once. */
class FakeThreads {
  readonly started: number[] = []
  private readonly held = new Map<number, PromiseWithResolvers<Result | undefined>>()
  private readonly failing: readonly number[]

  constructor({ held = [], failing = [] }: { held?: readonly number[]; failing?: readonly number[] } = {}) {
    for (const seed of held) this.held.set(seed, Promise.withResolvers())
    this.failing = failing
  }

  /** Returns this many threads, which all record their seeds in `started`. */
  runners(count: number): Runner[] {
    return Array.from({ length: count }, () => ({ run: async (seed) => this.run(seed) }))
  }

  private async run(seed: number): Promise<Result | undefined> {
    this.started.push(seed)
    return this.held.get(seed)?.promise ?? hourLongRun(seed, { isViolated: this.failing.includes(seed) })
  }

  /** Ends a seed that was held back. Undefined stands for a stopped thread. */
  release(seed: number, outcome: Result | undefined | ThreadDied): void {
    const held = this.held.get(seed)
    if (outcome instanceof ThreadDied) held?.reject(outcome)
    else held?.resolve(outcome)
  }
}

const nineSeeds = { first: 1, seeds: 9, hours: undefined }
/** No test asks the threads for a run's timeline, or depends on the time that `Coverage` measures. */
const withTimeline = false
const stoppedClock = (): number => 0

describe('a campaign', () => {
  test('hands out every seed once, in order', async () => {
    const threads = new FakeThreads()
    const coverage = new Coverage(stoppedClock)

    const finding = await campaign(threads.runners(3), { ...nineSeeds, first: 5 }, coverage, withTimeline)

    expect(finding).toBeUndefined()
    expect(threads.started).toEqual([5, 6, 7, 8, 9, 10, 11, 12, 13])
    expect(coverage.seeds).toBe(9)
  })

  test('finds the lowest seed that fails, though a higher one failed first', async () => {
    const threads = new FakeThreads({ held: [2], failing: [3] })

    const running = campaign(threads.runners(2), nineSeeds, new Coverage(stoppedClock), withTimeline)
    // Lets all other seeds finish.
    await nextTick()
    threads.release(2, hourLongRun(2, { isViolated: true }))

    expect((await running)?.seed).toBe(2)
    expect(threads.started).toEqual([1, 2, 3])
  })

  test('waits for lower seeds, and hands out no more, once one has failed', async () => {
    const threads = new FakeThreads({ held: [1], failing: [2] })
    const coverage = new Coverage(stoppedClock)

    const running = campaign(threads.runners(2), nineSeeds, coverage, withTimeline)
    // Lets all other seeds finish.
    await nextTick()
    threads.release(1, hourLongRun(1, { isViolated: false }))

    expect((await running)?.seed).toBe(2)
    expect(threads.started).toEqual([1, 2])
    expect(coverage.seeds).toBe(2)
  })

  test('treats a crashed thread as a failed seed', async () => {
    const threads = new FakeThreads({ held: [1] })

    const running = campaign(threads.runners(1), nineSeeds, new Coverage(stoppedClock), withTimeline)
    threads.release(1, new ThreadDied('out of memory'))

    expect(await running).toEqual({ seed: 1, death: 'out of memory' })
  })

  test('ends when its threads are stopped', async () => {
    const threads = new FakeThreads({ held: [1, 2] })
    const coverage = new Coverage(stoppedClock)

    const running = campaign(threads.runners(2), nineSeeds, coverage, withTimeline)
    threads.release(1, undefined)
    threads.release(2, undefined)

    expect(await running).toBeUndefined()
    expect(coverage.seeds).toBe(0)
  })

  test('ends when the requested hours have been simulated', async () => {
    const threads = new FakeThreads()

    await campaign(
      threads.runners(1),
      { first: 1, seeds: undefined, hours: 2.5 },
      new Coverage(stoppedClock),
      withTimeline,
    )

    expect(threads.started).toEqual([1, 2, 3])
  })
})
