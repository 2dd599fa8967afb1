import type { FaultType } from './fault-types.ts'
import type { CallMoment } from './timeline/timeline.ts'

// The ways in which a random fault can be aimed at a client's call. A call has three moments at which a fault can
// begin: it `began`, its write was `applied` by a member, and it `ended` with a result for the caller.

/** A way to hit a call: which fault begins, at which moment of the call, and on which machine. */
export interface Shot {
  readonly type: FaultType
  readonly moment: CallMoment
  readonly target: 'caller' | 'leader'
}

function shotsAt(target: Shot['target'], moment: CallMoment, types: readonly FaultType[]): Shot[] {
  return types.map((type) => ({ type, moment, target }))
}

/** A shot that appears more than once is drawn more often. */
export const allShots: readonly Shot[] = [
  ...shotsAt('caller', 'began', ['lost-response', 'lost-response', 'lost-response', 'lost-response', 'lost-response']),
  ...shotsAt('caller', 'began', ['crash', 'shutdown', 'pause', 'partition', 'drop-incoming']),
  ...shotsAt('leader', 'began', ['power-failure']),
  ...shotsAt('caller', 'applied', ['crash', 'half-open']),
  ...shotsAt('leader', 'applied', ['crash']),
  ...shotsAt('caller', 'ended', ['crash', 'crash', 'power-failure', 'pause', 'pause', 'pause', 'partition']),
  ...shotsAt('caller', 'ended', ['clock-jump', 'compaction']),
]

/**
 * Whether the shot can hit only a write, and not a read. Only a write is `applied`, and a lost response is meant to
 * leave the caller unsure whether its write took effect.
 */
export function needsWrite({ type, moment }: Shot): boolean {
  return type === 'lost-response' || moment === 'applied'
}
