import type { CallStats } from '../../replicate/monitoring/call-stats.ts'
import type { Replica } from '../../replicate/replica.ts'
import type { ScenarioClock } from './scenario-clock.ts'

// `simulateReplicas` runs a _scenario_, the user's test function, against a simulated cluster. There are two clocks:
//
// - The world's time drives engines, links and disks. It is simulated event by event, so it costs CPU time.
// - The scenario's clock drives everything that the user can observe. It follows the world's time, but can jump ahead.
//
// Three kinds of event wait for the scenario's clock:
//
// - a _sleep_ of the scenario
// - an _alarm_, which a replica sets for itself, for example to time out a call or to retry an effect
// - a _machine timer_, which the user's state machine has scheduled
//
// The scenario's clock jumps to the next of these events if waiting for it is pointless, which is so in two cases:
//
// - The cluster is _idle_: its replicas have finished all their work, and no machine timer is due.
// - The cluster is _stalled_: it is not idle, but has long got nothing done, for example because it has no quorum.
//
// A scenario may also wait for something that never comes. It then fails with an error, in one of three ways:
//
// - It sleeps again and again while the cluster has no work (`throwIfPollingForever`).
// - It has long neither called a replica nor slept (`throwIfScenarioIsInactive`).
// - No event is left to jump to, and nothing has happened for a while (`throwIfNothingCanHappen`).

interface IdleTimeParts {
  readonly clock: ScenarioClock
  readonly world: { readonly now: number }
  /** The replicas whose members are up. */
  readonly running: () => readonly Replica[]
  /** Whether a random fault is active. */
  readonly isDisturbed: () => boolean
  /** The time of day that a majority of the members' wall clocks has reached. Machine timers are due by this time. */
  readonly clusterTime: () => number
}

// Durations in the world's time.

/** The interval at which `review` examines the cluster. */
const reviewEveryMs = 2
/**
 * After the scenario has changed something, the members get this long to compare states, take snapshots and upgrade.
 */
const settleMs = 3000
/** A cluster that gets nothing done for this long is stalled. Any call has timed out by then. */
const stalledMs = 35_000
/** How long `throwIfNothingCanHappen` waits. */
const quietMsMax = 10_000
/** How long `throwIfScenarioIsInactive` waits. */
const withoutCallMsMax = 60_000

// Limits that concern the scenario's clock.

/**
 * An alarm with at most this delay only checks for work, as the leader does while a machine timer is pending. The clock
 * may jump past such an alarm.
 */
const pollingAlarmMsMax = 1000
/** A scenario that sleeps more often than this while the cluster has no work is taken to be polling forever. */
const sleepsWithoutWorkMax = 1000
/** That conclusion is drawn only once the scenario's clock has passed this time. */
const pollingSuspectedAfterMs = 600_000

/**
 * Makes the scenario's clock jump to the next event whenever the cluster has nothing to do, so that a scenario can
 * sleep for a month. It also notices a scenario that would wait forever.
 */
export class IdleTime {
  private readonly parts: IdleTimeParts
  /** The numbers of applied commands, finished proposals and finished reads, as of the last review. */
  private counts = { applied: 0, proposed: 0, read: 0 }
  /** How often the scenario has slept since the cluster last had work. */
  private sleepsWithoutWork = 0

  // The remaining fields are in the world's time.
  private nextReview = 0
  /** When the scenario last changed the cluster, which includes finishing a proposal. */
  private changedAt = 0
  /** When the scenario last showed a sign of life: it changed the cluster, or one of its reads or sleeps ended. */
  private scenarioActiveAt = 0
  /** When a command was last applied. */
  private appliedAt = 0
  /** When the cluster was last seen idle. */
  private idleAt = 0

  constructor(parts: IdleTimeParts) {
    this.parts = parts
  }

  /** Call this when the scenario has changed the cluster, for example by stopping a member or setting a clock. */
  changed(): void {
    this.changedAt = this.parts.world.now
    this.scenarioActiveAt = this.changedAt
  }

  /** Call this when a sleep has ended. */
  woke(): void {
    this.scenarioActiveAt = this.parts.world.now
    this.sleepsWithoutWork++
  }

  /** Call this between events. It skips ahead if the cluster is idle, and throws if the scenario hangs. */
  review(): void {
    const { world, running, isDisturbed } = this.parts
    if (world.now < this.nextReview) return
    this.nextReview = world.now + reviewEveryMs

    const replicas = running()
    this.noteActivity(replicas)
    this.throwIfPollingForever()
    this.throwIfScenarioIsInactive()

    // No time is skipped during a fault, or while the members may still be reacting to a change.
    if (isDisturbed() || world.now - this.changedAt < settleMs) return

    const untilTimer = this.timeUntilMachineTimer(replicas)
    const isIdle = untilTimer > 0 && haveFinishedAllWork(replicas)
    if (isIdle) this.idleAt = world.now

    const isStalled = world.now - Math.max(this.idleAt, this.appliedAt, this.scenarioActiveAt) >= stalledMs
    if (isIdle || isStalled) this.skipToNextEvent(replicas, untilTimer)
  }

  /** Moves the scenario's clock to the next sleep or alarm, or to the machine timer that is due in `untilTimer` ms. */
  private skipToNextEvent(replicas: readonly Replica[], untilTimer: number): void {
    const { clock } = this.parts

    // If a machine timer is overdue, the cluster has stalled and cannot fire it. So only a future one counts.
    const timerDue = untilTimer > 0 ? clock.now + untilTimer : Infinity
    const hasEffects = replicas.some(hasPendingEffects)
    const next = Math.min(timerDue, this.nextSleepOrAlarm(hasEffects))

    // If the cluster still has work ahead, a scenario that polls for the result is not polling in vain.
    if (hasEffects || timerDue < Infinity) this.sleepsWithoutWork = 0

    // An event that is due before the next review needs no jump.
    if (next === Infinity) this.throwIfNothingCanHappen()
    else if (next > clock.now + reviewEveryMs) clock.skipTo(next)
  }

  /** Compares the replicas' counters with those of the last review, and records what has happened since. */
  private noteActivity(replicas: readonly Replica[]): void {
    const { now } = this.parts.world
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

  /** The time until the first machine timer is due. It is Infinity if none is set, and negative if it is overdue. */
  private timeUntilMachineTimer(replicas: readonly Replica[]): number {
    const times = replicas.map(({ machine }) => machine.state.system.timers.pending.firstTime)
    return Math.min(...times) - this.parts.clusterTime()
  }

  /**
   * Returns the scenario's time at which the next sleep ends or the next alarm rings, or Infinity if there is none.
   * A short alarm usually only polls for work, and is ignored. But while effects are pending, it may be a retry, so it
   * counts.
   */
  private nextSleepOrAlarm(hasEffects: boolean): number {
    const sleepsAndAlarms = [...this.parts.clock.timers]
    const awaited = sleepsAndAlarms.filter(
      ({ kind, delay }) => kind === 'sleep' || delay > pollingAlarmMsMax || hasEffects,
    )
    return awaited.reduce((earliest, { due }) => Math.min(earliest, due), Infinity)
  }

  private throwIfPollingForever(): void {
    const { clock } = this.parts
    if (this.sleepsWithoutWork > sleepsWithoutWorkMax && clock.now > pollingSuspectedAfterMs)
      throw new Error(
        `the scenario seems to poll for something that will not happen: it has slept ${sleepsWithoutWorkMax} times ` +
          'in a row while no command was applied, and no timer or effect was pending',
      )
  }

  private throwIfScenarioIsInactive(): void {
    const { world, clock } = this.parts
    if (world.now - this.scenarioActiveAt < withoutCallMsMax) return
    const isSleeping = [...clock.timers].some(({ kind }) => kind === 'sleep')
    if (!isSleeping) throw hangError('has long made no call')
  }

  private throwIfNothingCanHappen(): void {
    const quietMs = this.parts.world.now - Math.max(this.scenarioActiveAt, this.appliedAt)
    if (quietMs >= quietMsMax) throw hangError('the cluster has nothing more that it can do')
  }
}

/** Whether the state machine has requested effects (actions on the outside world) that the replica can perform. */
function hasPendingEffects({ machine, parts }: Replica): boolean {
  return parts.perform !== undefined && machine.state.effects.size > 0
}

/** Whether all replicas are serving, have no work or proposals in progress, and have applied the same commands. */
function haveFinishedAllWork(replicas: readonly Replica[]): boolean {
  const commands = replicas[0]?.machine.state.commands
  return replicas.every(
    ({ state, local, proposer, machine }) =>
      state.name === 'serving' && local.isIdle && proposer.count === 0 && machine.state.commands === commands,
  )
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
