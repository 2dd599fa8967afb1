import type { Milliseconds } from '../../../core/index.ts'
import type { Duration, Plan } from '../../../simulator/index.ts'

// Reads from a simulated run's plan what can cause an election without leaving a trace in any machine's state.

/** Returns a time that a draw from this distribution practically never exceeds. */
export function longestDraw(duration: Duration): Milliseconds {
  if (duration.kind === 'exponential') return duration.min + 10 * duration.mean
  return duration.max + (duration.kind === 'stragglers' ? duration.straggle : 0)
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

/** A clock's `jump` takes no time. `flapping` resets connections for a while. */
export function clockJumpsAndResetsIn({ faults }: Plan): Period[] {
  return faults.flatMap((fault): Period[] => {
    if (fault.type === 'jump') return [{ at: fault.at, for: 0 }]
    return fault.type === 'flapping' ? [fault] : []
  })
}
