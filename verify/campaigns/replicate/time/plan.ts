import { chance, Draws, pick } from 'synod/internal/simulator'

/** What a seed does that tests the cluster's time under PBFT. */
export interface TimePlan {
  readonly seed: number
  readonly engine: 'pbft'
  /** The last member of four is faulty, or the last two of seven. */
  readonly members: 4 | 7
  /** How far a correct clock may be from the true time, in either direction. */
  readonly skewMaxMs: number
  /** Whether the machine has a version. Otherwise its commands have no context, and read only `Date.now()`. */
  readonly isVersioned: boolean
}

/** The share of the campaign's seeds that test the time. */
const share = 0.15

/** Returns undefined if the seed does something else. */
export function timePlanOf(seed: number): TimePlan | undefined {
  const stream = new Draws(seed).for('time')
  if (!chance(stream, share)) return undefined

  return {
    seed,
    engine: 'pbft',
    members: chance(stream, 0.1) ? 7 : 4,
    skewMaxMs: pick(stream, [0, 300, 20_000]),
    isVersioned: chance(stream, 0.8),
  }
}

export function timePlanText({ members, skewMaxMs, isVersioned }: TimePlan): string {
  const machine = isVersioned ? 'a machine with a version' : 'a machine without a version'
  return `${machine} on ${members} members of pbft; faulty members lie about the time; correct clocks are off by up to ${skewMaxMs} ms`
}
