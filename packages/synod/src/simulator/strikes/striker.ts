import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Moment, Strike } from '../plan/strikes.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import { HeldFrames } from './held-frames.ts'
import { StrikeActions, type StrikeContext } from './strike-actions.ts'

/** A strike that has begun, and has steps left. */
interface Progress<Simulated extends SimulatedNode> {
  readonly strike: Strike
  readonly actions: StrikeActions<Simulated>
  /** The position of the next step. */
  next: number
}

/**
 * Carries out the strikes of a plan during a simulated run. A strike is a scripted sequence of steps. A step may wait
 * for a moment, which is an event of the cluster such as a vote or an election, and then performs its action, such as
 * crashing the member that voted. See ../plan/strikes.ts.
 */
export class Striker<Simulated extends SimulatedNode> {
  /** How often a step was triggered at each moment, under names such as `strike: vote`. */
  readonly fired: Map<string, number> = new Map()
  private readonly context: StrikeContext<Simulated>
  private readonly heldFrames: HeldFrames<Simulated>
  /** The strikes whose next step waits for a moment. */
  private readonly waiting = new Set<Progress<Simulated>>()
  /** Until this time, each moment is followed by reads. */
  private readsUntil: Milliseconds = 0

  constructor(context: StrikeContext<Simulated>) {
    this.context = context
    this.heldFrames = new HeldFrames(context.world)
    context.target.onMoment((moment, id) => this.onMoment(moment, id))
  }

  /** Schedules a strike for its planned time. */
  expect(strike: Strike): void {
    const { context, heldFrames } = this
    const readUntil = (time: Milliseconds): void => {
      this.readsUntil = Math.max(this.readsUntil, time)
    }

    context.world.schedule.at(strike.at, () => {
      const actions = new StrikeActions(context, strike, { heldFrames, readUntil })
      this.proceed({ strike, actions, next: 0 })
    })
  }

  /** Performs steps until one has to wait. */
  private proceed(progress: Progress<Simulated>): void {
    const step = progress.strike.steps[progress.next]
    if (step === undefined) return

    if (step.on !== undefined) this.waiting.add(progress)
    else if (step.after === undefined) this.perform(progress)
    else this.context.world.schedule.after(step.after, () => this.perform(progress))
  }

  private perform(progress: Progress<Simulated>): void {
    const step = progress.strike.steps[progress.next]
    progress.next++
    if (step === undefined || this.isOver(progress.strike)) return

    progress.actions.perform(step)
    this.proceed(progress)
  }

  /** Whether the strike's time is up, or all faults have ended. Its remaining steps are then dropped. */
  private isOver(strike: Strike): boolean {
    const { world, end } = this.context
    return world.now >= Math.min(end, strike.at + strike.for)
  }

  /**
   * Wakes the strikes that wait for this moment. The member is in the middle of an event, so every action is scheduled
   * as an event of its own.
   */
  private onMoment(moment: Moment, id: NodeId): void {
    // A `reads` step has asked for reads after every moment, other than a follower's storing of entries.
    const { world } = this.context
    if (world.now < this.readsUntil && moment !== 'stored') world.schedule.after(0, () => this.readEverywhere())

    for (const progress of this.waiting) {
      const { strike, actions, next } = progress
      const step = strike.steps[next]
      if (this.isOver(strike)) {
        this.waiting.delete(progress)
        continue
      }
      if (step?.on !== moment) continue
      if (step.of !== undefined && actions.cast.memberOf(step.of) !== id) continue

      this.waiting.delete(progress)
      this.count(moment)
      actions.cast.actor = id
      world.schedule.after(step.after ?? 0, () => this.perform(progress))
    }
  }

  private readEverywhere(): void {
    const { world, target } = this.context
    for (const id of world.nodes.keys()) if (world.isUp(id)) target.read(id)
  }

  private count(moment: Moment): void {
    const name = `strike: ${moment}`
    this.fired.set(name, (this.fired.get(name) ?? 0) + 1)
  }
}
