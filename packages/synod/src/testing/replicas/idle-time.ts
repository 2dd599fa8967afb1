import type { Replica } from '../../replicate/replica.ts'
import type { ScenarioActivity } from './scenario-activity.ts'
import type { ScenarioClock } from './scenario-clock.ts'

// `simulateReplicas` runs a _scenario_, the user's test function, against a simulated cluster. There are two clocks:
//
// - The world's time drives engines, links and disks. It is simulated event by event, so it costs CPU time.
// - The scenario's clock drives everything that the user can observe. It follows the world's time, but can jump ahead.
//
// The members' wall clocks show a time of day (see `clusterTime`). This file reads it only to compute how long it is
// until a machine timer is due.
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

interface IdleTimeParts {
  readonly clock: ScenarioClock
  /** Knows when the scenario and the cluster last did something, and throws if the scenario hangs. */
  readonly activity: ScenarioActivity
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

// A duration on the scenario's clock.

/**
 * An alarm with at most this delay only checks for work, as the leader does while a machine timer is pending. The clock
 * may jump past such an alarm.
 */
const pollingAlarmMsMax = 1000

/**
 * Makes the scenario's clock jump to the next event whenever the cluster has nothing to do, so that a scenario can
 * sleep for a month.
 */
export class IdleTime {
  private readonly parts: IdleTimeParts
  /** The world's time of the next review. */
  private nextReview = 0
  /** The world's time at which the cluster was last seen idle. */
  private idleAt = 0

  constructor(parts: IdleTimeParts) {
    this.parts = parts
  }

  /** Call this between events. It skips ahead if the cluster is idle, and throws if the scenario hangs. */
  review(): void {
    const { world, activity, running, isDisturbed } = this.parts
    if (world.now < this.nextReview) return
    this.nextReview = world.now + reviewEveryMs

    const replicas = running()
    activity.observe(replicas)
    // A scenario can hang in three ways. It sleeps again and again while the cluster has no work ("polling forever"),
    // or it has long neither made a call nor slept ("inactive"). `skipToNextEvent` checks for the third ("quiet").
    activity.throwIfPollingForever()
    activity.throwIfInactive()

    // No time is skipped during a fault, or while the members may still be reacting to a change.
    if (isDisturbed() || world.now - activity.changedAt < settleMs) return

    const untilTimer = this.timeUntilMachineTimer(replicas)
    const isIdle = untilTimer > 0 && haveFinishedAllWork(replicas)
    if (isIdle) this.idleAt = world.now

    const isStalled = world.now - Math.max(this.idleAt, activity.lastProgressAt) >= stalledMs
    if (isIdle || isStalled) this.skipToNextEvent(replicas, untilTimer)
  }

  /** Moves the scenario's clock to the next sleep or alarm, or to the machine timer that is due in `untilTimer` ms. */
  private skipToNextEvent(replicas: readonly Replica[], untilTimer: number): void {
    const { clock, activity } = this.parts

    // If a machine timer is overdue, the cluster has stalled and cannot fire it. So only a future one counts.
    const timerDue = untilTimer > 0 ? clock.now + untilTimer : Infinity
    const hasEffects = replicas.some(hasPendingEffects)
    const next = Math.min(timerDue, this.nextSleepOrAlarm(hasEffects))

    // The scenario may be polling for the result of this work, so its sleeps so far do not count as polling forever.
    if (hasEffects || timerDue < Infinity) activity.sawPendingWork()

    // With no event left to wait for, the scenario hangs if nothing has happened for a while either. An event that is
    // due before the next review needs no jump.
    if (next === Infinity) activity.throwIfQuiet()
    else if (next > clock.now + reviewEveryMs) clock.skipTo(next)
  }

  /** The time until the first machine timer is due. It is Infinity if none is set, and negative if it is overdue. */
  private timeUntilMachineTimer(replicas: readonly Replica[]): number {
    // `firstTime` is the time of day at which the earliest timer of a replica's state machine is due.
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
