import type { CallStats } from '../../replicate/calls/call-stats.ts'
import type { Replica } from '../../replicate/replica.ts'
import type { ScenarioClock } from './scenario-clock.ts'

// A _scenario_ is the test function that a user passes to `simulateReplicas`. If it waits for something that never
// comes, it must fail with a helpful error. Each of the `throwIf…` methods below recognizes one such case.
//
// Times are in the world's simulated time, which does not include the idle time that the scenario's clock has skipped.

/** How long a scenario may neither call a replica nor sleep. */
const withoutCallMsMax = 60_000
/** How long nothing may happen while no timer is left to wait for. */
const quietMsMax = 10_000
/** A scenario that sleeps more often than this while the cluster has no work is taken to be polling forever. */
const sleepsWithoutWorkMax = 1000
/** That conclusion is drawn only once the scenario's own clock has passed this time. */
const pollingSuspectedAfterMs = 600_000

/** Records when a scenario and its cluster last did something, and notices a scenario that would wait forever. */
export class ScenarioActivity {
  private readonly world: { readonly now: number }
  private readonly clock: ScenarioClock
  /** When the scenario last changed the cluster, which includes finishing a proposal. */
  changedAt = 0
  /** When the scenario last showed a sign of life: it changed the cluster, or one of its reads or sleeps ended. */
  private scenarioActiveAt = 0
  /** When a command was last applied. */
  private appliedAt = 0
  /** The numbers of applied commands, finished proposals and finished reads, as of the last `observe`. */
  private counts = { applied: 0, proposed: 0, read: 0 }
  /** How often the scenario has slept since the cluster last had work. */
  private sleepsWithoutWork = 0

  constructor(world: { readonly now: number }, clock: ScenarioClock) {
    this.world = world
    this.clock = clock
  }

  /** When the scenario last showed a sign of life, or a command was applied. */
  get lastProgressAt(): number {
    return Math.max(this.scenarioActiveAt, this.appliedAt)
  }

  /** Call this when the scenario has changed the cluster, for example by stopping a member or setting a clock. */
  changed(): void {
    this.changedAt = this.world.now
    this.scenarioActiveAt = this.changedAt
  }

  /** Call this when a sleep has ended. */
  woke(): void {
    this.scenarioActiveAt = this.world.now
    this.sleepsWithoutWork++
  }

  /** Call this while the cluster has work ahead. A scenario that polls for its result is not polling in vain. */
  sawPendingWork(): void {
    this.sleepsWithoutWork = 0
  }

  /** Compares the replicas' counters with those of the last call, and records what has happened since. */
  observe(replicas: readonly Replica[]): void {
    const { now } = this.world
    const before = this.counts
    this.counts = {
      applied: Math.max(before.applied, ...replicas.map(({ machine }) => machine.state.commands)),
      proposed: sum(replicas.map(({ proposer }) => countFinishedCalls(proposer.stats))),
      read: sum(replicas.map(({ reads }) => countFinishedCalls(reads.stats))),
    }

    if (this.counts.proposed > before.proposed) this.changed()
    if (this.counts.read > before.read) this.scenarioActiveAt = now
    if (this.counts.applied > before.applied) {
      this.appliedAt = now
      this.sleepsWithoutWork = 0
    }
  }

  /** Throws if the scenario sleeps again and again while the cluster has no work. */
  throwIfPollingForever(): void {
    if (this.sleepsWithoutWork > sleepsWithoutWorkMax && this.clock.now > pollingSuspectedAfterMs)
      throw new Error(
        `the scenario seems to poll for something that will not happen: it has slept ${sleepsWithoutWorkMax} times ` +
          'in a row while no command was applied, and no timer or effect was pending',
      )
  }

  /** Throws if the scenario has long neither called a replica nor slept. */
  throwIfInactive(): void {
    if (this.world.now - this.scenarioActiveAt < withoutCallMsMax) return
    const isSleeping = [...this.clock.timers].some(({ kind }) => kind === 'sleep')
    if (!isSleeping) throw hangError('has long made no call')
  }

  /** Call this when no timer is left to wait for. Throws if nothing has happened for a while either. */
  throwIfQuiet(): void {
    if (this.world.now - this.lastProgressAt >= quietMsMax)
      throw hangError('the cluster has nothing more that it can do')
  }
}

/**
 * A call that has succeeded is counted in the histogram `durations`. The others were rejected, or have no known result.
 */
function countFinishedCalls({ durations, rejected, unknown }: CallStats): number {
  return sum(durations.counts) + sum(rejected.values()) + unknown
}

function sum(numbers: Iterable<number>): number {
  let total = 0
  for (const number of numbers) total += number
  return total
}

function hangError(finding: string): Error {
  return new Error(
    `the scenario hangs: it is not in sleep(), and ${finding}. It may be waiting for an event that does not come, or ` +
      'for a real timer or I/O, which cannot finish in a simulation',
  )
}
