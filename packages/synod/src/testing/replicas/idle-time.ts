import type { CallStats } from '../../replicate/monitoring/call-stats.ts'
import type { Replica } from '../../replicate/replica.ts'
import type { ScenarioClock } from './scenario-clock.ts'

interface IdleTimeParts {
  readonly clock: ScenarioClock
  readonly world: { readonly now: number }
  /** The replicas whose members are up. */
  readonly running: () => readonly Replica[]
  /** Whether a random fault is active. */
  readonly isDisturbed: () => boolean
  /** What a majority of the members' wall clocks has reached. */
  readonly clusterTime: () => number
}

// These durations are in the world's time, which is simulated event by event, and is what costs CPU time.

const reviewEveryMs = 2
/** After the scenario has changed something, the members get this long for comparisons, snapshots and upgrades. */
const settleMs = 3000
/** A cluster that gets nothing done for this long, as without a quorum, counts as idle. Any call has timed out by then. */
const stalledMs = 35_000
/** How long a scenario may wait without a call or a sleep, if the cluster has nothing scheduled. */
const quietMsMax = 10_000
/** How long it may do so in any case. */
const withoutCallMsMax = 60_000

/**
 * An _alarm_ is a replica's own timer. One with at most this delay only polls, as the leader does while a timer of the
 * state machine is pending. The clock may skip past it.
 */
const pollMs = 1000
/**
 * A scenario counts as polling forever if it sleeps more than `pollsMax` times while the cluster has no work, and its
 * clock has passed `pollingMs`.
 */
const pollingMs = 600_000
const pollsMax = 1000

/**
 * Skips the time in which a cluster of `simulateReplicas` has nothing to do, so that a scenario (the user's test
 * function) can sleep for a month. It also notices a scenario that would wait forever.
 *
 * There are two clocks. The world's time drives engines, links and disks, and never skips. The scenario's `clock`
 * drives sleeps, timeouts and the state machine's timers. When the cluster is idle, that clock jumps to the next of them.
 */
export class IdleTime {
  private readonly parts: IdleTimeParts
  private nextReview = 0
  /** The applied commands, and the finished proposals and reads, as of the last review. */
  private counts = { applied: 0, proposed: 0, read: 0 }
  /** When the scenario last changed the cluster, and when one of its calls or sleeps last ended. */
  private changedAt = 0
  private attendedAt = 0
  /** When a command was last applied, and when the cluster was last seen idle. */
  private appliedAt = 0
  private idleAt = 0
  /** Number of sleeps since the cluster last had work. */
  private polls = 0

  constructor(parts: IdleTimeParts) {
    this.parts = parts
  }

  /** The scenario has stopped or started a member, or set a clock. */
  changed(): void {
    this.changedAt = this.parts.world.now
    this.attendedAt = this.changedAt
  }

  /** A sleep has ended. */
  woke(): void {
    this.attendedAt = this.parts.world.now
    this.polls++
  }

  /** Called between events. Throws if the scenario hangs. */
  review(): void {
    const { world, clock, running, isDisturbed } = this.parts
    if (world.now < this.nextReview) return
    this.nextReview = world.now + reviewEveryMs

    const replicas = running()
    this.noteActivity(replicas)
    this.throwIfScenarioIsStuck()
    // No time is skipped during a fault, or while the members may still be reacting to a change.
    if (isDisturbed() || world.now - this.changedAt < settleMs) return

    const untilTimer = this.untilTimer(replicas)
    const isIdle = untilTimer > 0 && isAtRest(replicas)
    if (isIdle) this.idleAt = world.now
    const isStalled = world.now - Math.max(this.idleAt, this.appliedAt, this.attendedAt) >= stalledMs
    if (!isIdle && !isStalled) return

    // Find the next thing that can happen. A timer that is overdue although the cluster has stalled cannot fire, so it
    // does not count.
    const timerDue = untilTimer > 0 ? clock.now + untilTimer : Infinity
    const next = Math.min(timerDue, this.nextWakeUp(replicas))
    if (timerDue < Infinity) this.polls = 0

    if (next === Infinity) this.throwIfNothingCanHappen()
    else if (next > clock.now + reviewEveryMs) clock.skipTo(next)
  }

  private noteActivity(replicas: readonly Replica[]): void {
    const { now } = this.parts.world
    const before = this.counts
    this.counts = {
      applied: Math.max(before.applied, ...replicas.map(({ machine }) => machine.state.commands)),
      proposed: sum(replicas.map(({ proposer }) => countFinishedCalls(proposer.stats))),
      read: sum(replicas.map(({ reads }) => countFinishedCalls(reads.stats))),
    }

    if (this.counts.proposed > before.proposed) this.changed()
    if (this.counts.read > before.read) this.attendedAt = now
    if (this.counts.applied > before.applied) {
      this.appliedAt = now
      this.polls = 0
    }
  }

  /** The time until the state machine's first timer is due. It is Infinity if none is set, and negative if it is overdue. */
  private untilTimer(replicas: readonly Replica[]): number {
    const times = replicas.map(({ machine }) => machine.state.system.timers.pending.firstTime)
    return Math.min(...times) - this.parts.clusterTime()
  }

  /** The scenario's time at which a sleep next ends, a call times out, or an effect is retried. Infinity if none will. */
  private nextWakeUp(replicas: readonly Replica[]): number {
    const hasEffects = replicas.some(
      ({ machine, parts }) => parts.perform !== undefined && machine.state.effects.size > 0,
    )
    if (hasEffects) this.polls = 0

    const timers = [...this.parts.clock.timers]
    const awaited = timers.filter(({ kind, delay }) => kind === 'sleep' || delay > pollMs || hasEffects)
    return awaited.reduce((earliest, { due }) => Math.min(earliest, due), Infinity)
  }

  private throwIfScenarioIsStuck(): void {
    const { world, clock } = this.parts
    if (this.polls > pollsMax && clock.now > pollingMs)
      throw new Error(
        `the scenario seems to poll for something that will not happen: it has slept ${pollsMax} times in a row while ` +
          'no command was applied, and no timer or effect was pending',
      )

    if (world.now - this.attendedAt < withoutCallMsMax) return
    const isSleeping = [...clock.timers].some(({ kind }) => kind === 'sleep')
    if (!isSleeping) throw hangError('has long made no call')
  }

  private throwIfNothingCanHappen(): void {
    const quietMs = this.parts.world.now - Math.max(this.attendedAt, this.appliedAt)
    if (quietMs >= quietMsMax) throw hangError('the cluster has nothing more that it can do')
  }
}

/** Whether no replica has work in progress. */
function isAtRest(replicas: readonly Replica[]): boolean {
  const commands = replicas[0]?.machine.state.commands
  return replicas.every(
    ({ state, local, proposer, machine }) =>
      state.name === 'serving' && local.isIdle && proposer.count === 0 && machine.state.commands === commands,
  )
}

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
