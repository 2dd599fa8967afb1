import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { campaign, type Runner } from './campaign.ts'
import { Coverage } from './coverage.ts'
import { protocolNamed } from './protocols.ts'
import { planOf } from './scenario.ts'
import type { Result } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'

// Goal: a campaign of `synod simulate` hands seeds to threads. Its result is the lowest seed that fails, whichever
// thread is faster, and no seed before it is left out. Method: threads whose replies the test controls. `Coverage` adds
// up the runs, and gets a clock that stands still.

const violation = { invariant: 'safety', message: 'it broke', at: 1, event: 1 }

/**
 * A run of one simulated hour. Two crashes took effect (`fired`), and a planned clock jump did not (`silent`). Of the
 * two coverage goals (`situations`), only seed 1 reaches one.
 */
function result(seed: number, { isViolated }: { readonly isViolated: boolean }): Result {
  return {
    plan: planOf(protocolNamed('raft'), seed, { duration: 1, without: 'all' }),
    violation: isViolated ? violation : undefined,
    trace: '',
    events: 10,
    simulated: 3_600_000,
    answers: { ok: 1, rejected: 0, unknown: 0, unsent: 0 },
    errands: { ok: 0, rejected: 0, unknown: 0, unsent: 0 },
    situations: ['a', 'b'],
    reached: seed === 1 ? ['a'] : [],
    fired: new Map([['crash', 2]]),
    silent: ['jump'],
    progress: { core: ['a'], took: seed },
    figures: [],
    timeline: [],
  }
}

/** Fake threads that hold back some seeds, and complete all others at once. */
class Threads {
  readonly started: number[] = []
  private readonly held = new Map<number, PromiseWithResolvers<Result | undefined>>()
  private readonly failing: readonly number[]

  constructor({ held = [], failing = [] }: { held?: readonly number[]; failing?: readonly number[] } = {}) {
    for (const seed of held) this.held.set(seed, Promise.withResolvers())
    this.failing = failing
  }

  /** Returns this many threads. */
  of(count: number): Runner[] {
    return Array.from({ length: count }, () => ({ run: async (seed) => this.run(seed) }))
  }

  private async run(seed: number): Promise<Result | undefined> {
    this.started.push(seed)
    return this.held.get(seed)?.promise ?? result(seed, { isViolated: this.failing.includes(seed) })
  }

  /** Ends a seed that was held back. Undefined stands for a stopped thread. */
  release(seed: number, outcome: Result | undefined | ThreadDied): void {
    const held = this.held.get(seed)
    if (outcome instanceof ThreadDied) held?.reject(outcome)
    else held?.resolve(outcome)
  }
}

const nineSeeds = { first: 1, seeds: 9, hours: undefined }
const withTimeline = false

describe('a campaign', () => {
  test('hands out every seed once, in order', async () => {
    const threads = new Threads()
    const coverage = new Coverage(() => 0)

    const finding = await campaign(threads.of(3), { ...nineSeeds, first: 5 }, coverage, withTimeline)

    expect(finding).toBeUndefined()
    expect(threads.started).toEqual([5, 6, 7, 8, 9, 10, 11, 12, 13])
    expect(coverage.seeds).toBe(9)
  })

  test('finds the lowest seed that fails, though a higher one failed first', async () => {
    const threads = new Threads({ held: [2], failing: [3] })

    const running = campaign(threads.of(2), nineSeeds, new Coverage(() => 0), withTimeline)
    // Lets all other seeds finish.
    await nextTick()
    threads.release(2, result(2, { isViolated: true }))

    expect((await running)?.seed).toBe(2)
    expect(threads.started).toEqual([1, 2, 3])
  })

  test('waits for lower seeds, and hands out no more, once one has failed', async () => {
    const threads = new Threads({ held: [1], failing: [2] })
    const coverage = new Coverage(() => 0)

    const running = campaign(threads.of(2), nineSeeds, coverage, withTimeline)
    // Lets all other seeds finish.
    await nextTick()
    threads.release(1, result(1, { isViolated: false }))

    expect((await running)?.seed).toBe(2)
    expect(threads.started).toEqual([1, 2])
    expect(coverage.seeds).toBe(2)
  })

  test('treats a crashed thread as a failed seed', async () => {
    const threads = new Threads({ held: [1] })

    const running = campaign(threads.of(1), nineSeeds, new Coverage(() => 0), withTimeline)
    threads.release(1, new ThreadDied('out of memory'))

    expect(await running).toEqual({ seed: 1, death: 'out of memory' })
  })

  test('ends when its threads are stopped', async () => {
    const threads = new Threads({ held: [1, 2] })
    const coverage = new Coverage(() => 0)

    const running = campaign(threads.of(2), nineSeeds, coverage, withTimeline)
    threads.release(1, undefined)
    threads.release(2, undefined)

    expect(await running).toBeUndefined()
    expect(coverage.seeds).toBe(0)
  })

  test('ends when the requested hours have been simulated', async () => {
    const threads = new Threads()

    await campaign(threads.of(1), { first: 1, seeds: undefined, hours: 2.5 }, new Coverage(() => 0), withTimeline)

    expect(threads.started).toEqual([1, 2, 3])
  })
})

describe('coverage', () => {
  test('is the sum of all runs, and ignores faults that a failed run did not reach', () => {
    let now = 0
    const coverage = new Coverage(() => now)

    // Seed 1 passes, seed 2 fails, and seed 3 is still running.
    for (const seed of [1, 2, 3]) coverage.begin(seed)
    coverage.add(1, result(1, { isViolated: false }))
    coverage.add(2, result(2, { isViolated: true }))
    now = 4000

    expect(coverage).toMatchObject({
      seeds: 2,
      events: 20,
      faultsFired: 4,
      hours: 2,
      seconds: 4,
      goalsReached: 1,
      lastSeed: 2,
    })
    expect(coverage.operations).toEqual({ ok: 2, rejected: 0, unknown: 0, unsent: 0 })
    expect(coverage.faults.get('crash')).toEqual({ runs: 2, fired: 4, silentRuns: 0 })
    // The jump had no effect in either run, but seed 2 may have failed before its time.
    expect(coverage.faults.get('jump')?.silentRuns).toBe(1)
    expect([...coverage.runsByGoal]).toEqual([
      ['a', 1],
      ['b', 0],
    ])

    // A seed that has crashed its thread is no longer in progress.
    coverage.begin(4)
    coverage.begin(5)
    coverage.died(5)
    expect(coverage.inProgress).toEqual([
      { seed: 3, seconds: 4 },
      { seed: 4, seconds: 0 },
    ])
  })
})
