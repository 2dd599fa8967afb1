import type { NodeId } from '../../core/index.ts'
import type { CheckContext } from '../check.ts'
import type { ContestRange, Plan } from '../plan/plan.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { WorldOptions } from '../world.ts'

// A _contest_ is a short run of a protocol's bare engines, in which a scheduler chooses each delivery, timer and fault.
// It costs about a hundredth of a run with whole members, and reaches far deeper histories of rival leaders. A plan may
// begin with many contests. Each derives from its own seed alone, so a failed plan shrinks to one number.

/** How a subject runs its contests. */
export interface Contests {
  /** The number of contests at the start of each plan. */
  readonly perPlan: number
  /** The names of the checks that only contests have. */
  readonly checks: readonly string[]
  /** The names of the coverage goals that contests may reach. */
  readonly goals: readonly string[]
  run(context: ContestContext): void
}

/** What a subject needs to run one contest. Its `violation` ends the contest by throwing, unless that check is off. */
export interface ContestContext extends CheckContext {
  readonly seed: number
  /** Records that the contest has reached a coverage goal. */
  reach(goal: string): void
  /** Adds a line to the timeline. Undefined if nobody reads it, in which case the text need not be built. */
  readonly log: ((who: NodeId, text: string) => void) | undefined
}

/** What the contests need from the run that they begin. */
interface HostRun extends CheckContext {
  readonly log: WorldOptions<SimulatedNode>['log']
  readonly beat: (() => void) | undefined
  readonly reachedGoals: Set<string>
  isEnabled(check: string): boolean
}

/** Thrown through a contest to end it, once its violation has been reported. */
class ContestEnded extends Error {}

/** The seeds of a plan's contests. No two plans share one. */
export function contestsOf(seed: number, { perPlan }: Contests): ContestRange {
  return { first: seed * perPlan, count: perPlan }
}

/** Whether the plan has been shrunk to its contests, so that its own nodes do nothing. */
export function hasOnlyContests({ contests, duration }: Pick<Plan, 'contests' | 'duration'>): boolean {
  return contests !== undefined && duration <= 1
}

/** Runs contests until one fails. An exception in an engine is passed on. */
export function runContests(contests: Contests, { first, count }: ContestRange, host: HostRun): void {
  try {
    for (let offset = 0; offset < count; offset++) {
      host.beat?.()
      contests.run(contextOf(first + offset, host))
    }
  } catch (error) {
    if (!(error instanceof ContestEnded)) throw error
  }
}

function contextOf(seed: number, host: HostRun): ContestContext {
  const { checks, log } = host

  return {
    seed,
    ...(checks !== undefined && { checks }),
    violation(invariant, message) {
      if (!host.isEnabled(invariant)) return
      host.violation(invariant, `in contest ${seed}, ${message}`)
      throw new ContestEnded()
    },
    reach: (goal) => void host.reachedGoals.add(goal),
    log: log && ((who, text) => log(who, 'info', text, undefined)),
  }
}
