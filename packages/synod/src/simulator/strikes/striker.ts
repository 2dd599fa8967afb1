import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Moment, Strike } from '../plan/strikes.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import { HeldFrames } from './held-frames.ts'
import { StrikeActions, type StrikeContext } from './strike-actions.ts'

/** A strike that has begun, and has steps left. */
interface RunningStrike<Simulated extends SimulatedNode> {
  readonly strike: Strike
  readonly actions: StrikeActions<Simulated>
  /** The index in `strike.steps` of the step that comes next. */
  nextStep: number
}

/**
 * Carries out the strikes of a simulated run.
 *
 * A _strike_ is a script of faults, whose steps run one after another. A step has up to three parts:
 *
 * 1. If it has `on`, it waits for that _moment_, which is a cluster event such as a vote or an election. If it also has
 *    `of`, the moment must happen at the member with that role.
 * 2. If it has `after`, it then waits for that many milliseconds.
 * 3. It performs its action, such as crashing the member that voted.
 *
 * Most actions inject a fault. The action `reads` instead begins a period in which a client reads from every member
 * right after each moment. That period is tracked here, because this class is the one that learns of the moments.
 */
export class Striker<Simulated extends SimulatedNode> {
  /** For the run's statistics: how many steps each moment has triggered, under names such as `strike: vote`. */
  readonly fired: Map<string, number> = new Map()
  private readonly context: StrikeContext<Simulated>
  private readonly heldFrames: HeldFrames<Simulated>
  /** The strikes whose next step waits for a moment. */
  private readonly waiting = new Set<RunningStrike<Simulated>>()
  /** The time at which the period of a `reads` action ends. */
  private readsUntil: Milliseconds = 0

  constructor(context: StrikeContext<Simulated>) {
    this.context = context
    this.heldFrames = new HeldFrames(context.world, context.system)
    context.system.onMoment((moment, id) => this.onMoment(moment, id))
  }

  /** Makes a strike begin at its planned time. */
  schedule(strike: Strike): void {
    const { context, heldFrames } = this
    const readUntil = (time: Milliseconds): void => {
      this.readsUntil = Math.max(this.readsUntil, time)
    }

    context.world.schedule.at(strike.at, () => {
      const actions = new StrikeActions(context, strike, { heldFrames, readUntil })
      this.armNextStep({ strike, actions, nextStep: 0 })
    })
  }

  /** Arranges for the next step to be performed: at its moment, after its delay, or at once if it has neither. */
  private armNextStep(running: RunningStrike<Simulated>): void {
    const step = running.strike.steps[running.nextStep]
    if (step === undefined) return

    if (step.on !== undefined) this.waiting.add(running)
    else if (step.after === undefined) this.performNextStep(running)
    else this.context.world.schedule.after(step.after, () => this.performNextStep(running))
  }

  private performNextStep(running: RunningStrike<Simulated>): void {
    const step = running.strike.steps[running.nextStep]
    running.nextStep++
    if (step === undefined || this.isOver(running.strike)) return

    running.actions.perform(step)
    this.armNextStep(running)
  }

  /** Whether the strike's time is up, or all faults of the run have ended. Its remaining steps are then dropped. */
  private isOver(strike: Strike): boolean {
    const { world, end: endOfFaults } = this.context
    const endOfStrike = strike.at + strike.for
    return world.now >= Math.min(endOfFaults, endOfStrike)
  }

  /**
   * Called when a moment happens at the member `id`. That member is still in the middle of an event, so nothing is done
   * to the cluster here. Reads and actions are scheduled as events of their own.
   */
  private onMoment(moment: Moment, id: NodeId): void {
    const { world } = this.context

    // By the definition of `reads`, no reads follow the moment `stored`, at which a follower has stored new entries.
    if (world.now < this.readsUntil && moment !== 'stored') world.schedule.after(0, () => this.readEverywhere())

    for (const running of this.waiting) {
      if (this.isOver(running.strike)) this.waiting.delete(running)
      else this.triggerIfAwaited(running, moment, id)
    }
  }

  /** Schedules the strike's next step, if that step is waiting for this moment at this member. */
  private triggerIfAwaited(running: RunningStrike<Simulated>, moment: Moment, id: NodeId): void {
    // The cast tells which member has each role.
    const { cast } = running.actions
    const step = running.strike.steps[running.nextStep]
    if (step?.on !== moment) return
    if (step.of !== undefined && cast.memberOf(step.of) !== id) return

    this.waiting.delete(running)
    this.countMoment(moment)

    // From now on, the role `actor` refers to the member at which this moment happened.
    cast.actor = id
    this.context.world.schedule.after(step.after ?? 0, () => this.performNextStep(running))
  }

  private readEverywhere(): void {
    const { world, system } = this.context
    for (const id of world.nodes.keys()) if (world.isUp(id)) system.read(id)
  }

  private countMoment(moment: Moment): void {
    const name = `strike: ${moment}`
    this.fired.set(name, (this.fired.get(name) ?? 0) + 1)
  }
}
