/**
 * The guarantees that the campaign checks. A failed run names one of them. A guarantee is _in force_ in a run that has
 * reached a situation in which a bug could have broken it.
 */
export const guarantees = [
  'a command is applied to the state on which it ran',
  'a command is applied at most once',
  'only committed entries are seen',
  'a rejected command leaves no trace',
  'a call gets the outcome of its command',
  'calls and reads see everything that was seen before',
  'a timer fires if its command was applied',
  'each effect is performed',
  'a subscriber gets each event once',
  'calls succeed after the faults',
  'a backup restores the state that it was taken from',
  'without faults, slow commands and timers are applied',
  'all members keep running, with the same state',
  'no member repairs anything on a healthy disk',
  'the time never passes every correct clock',
  'the time never goes back',
  'the time lags by at most its bound',
] as const

export type Guarantee = (typeof guarantees)[number]

/** Situations that some runs should reach. The report counts each, so that a campaign that has lost one shows a zero. */
export const coverageGoals = [
  'backups that were restored',
  'calls with an outcome',
  'calls that were rejected',
  'calls with an unknown outcome',
  'commands that ran again',
  'commands that a stack overflow rejected',
  'commands that went on after stack overflows',
  'deployments',
  'false times that were proposed',
  'members that joined',
  'reads',
  'runs whose faults paused for a member to catch up',
  'slow commands and timers that were applied',
  'timeouts that rejected a call',
  'timeouts with a command in doubt',
] as const

export type CoverageGoal = (typeof coverageGoals)[number]

/** Ends a run that has broken a guarantee. */
export class Violation<Name extends string = Guarantee> extends Error {
  override readonly name = 'Violation'
  readonly guarantee: Name

  constructor(guarantee: Name, details: string) {
    super(details)
    this.guarantee = guarantee
  }
}
