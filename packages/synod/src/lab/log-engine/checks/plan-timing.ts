import type { Milliseconds } from '../../../core/index.ts'
import type { Duration, Plan } from '../../../simulator/index.ts'

// Some checks apply only while a simulated cluster is calm. Long delays, leadership transfers, clock jumps and reset
// connections can each disturb it, but they cannot be seen in the machines' state. So these functions find them in the
// run's plan, which fixes its delays and faults in advance.

/** Returns a time that a random delay with this distribution practically never exceeds. */
export function longestDraw(duration: Duration): Milliseconds {
  // An exponential time has no upper limit, but exceeds ten times its mean only once in 22,000 draws (e^10).
  if (duration.kind === 'exponential') return duration.min + 10 * duration.mean
  // This kind occasionally adds the time `straggle` to a draw.
  if (duration.kind === 'stragglers') return duration.max + duration.straggle
  return duration.max
}

/**
 * For how long a state machine may keep its member from sending a heartbeat. A step takes up to one and a half times its
 * mean, and a message that was due before the timer can begin a second one.
 */
export function longestBlocking({ bottlenecks = [] }: Plan): Milliseconds {
  const meanSteps = bottlenecks.flatMap((bottleneck) => (bottleneck.type === 'apply' ? bottleneck.time : []))
  return 2 * 1.5 * Math.max(0, ...meanSteps)
}

/** A period that begins `at` a time, and lasts `for` a duration. */
export interface Period {
  readonly at: Milliseconds
  readonly for: Milliseconds
}

/**
 * Returns the periods in which a plan transfers leadership. It has transfers in two places: among its admin operations
 * (`errands`), and as a step of a scripted sequence of faults (`strikes`).
 */
export function transfersIn({ errands, strikes = [] }: Plan): Period[] {
  const isTransfer = ({ type }: { readonly type: string }): boolean => type === 'transfer'
  const requested = errands.filter(isTransfer).map(({ at }) => ({ at, for: 0 }))
  return [...requested, ...strikes.filter(({ steps }) => steps.some(isTransfer))]
}

/** Returns the periods in which a clock jumps, which takes no time, or connections keep being reset (`flapping`). */
export function clockJumpsAndResetsIn({ faults }: Plan): Period[] {
  return faults.flatMap((fault): Period[] => {
    if (fault.type === 'jump') return [{ at: fault.at, for: 0 }]
    return fault.type === 'flapping' ? [fault] : []
  })
}
