import type { RandomState } from 'synod/internal/core'
import { between, chance, pick } from 'synod/internal/simulator'
import type { Draws } from 'synod/internal/simulator'
import { faultKinds } from './faults.ts'
import type { Fault, FaultType, Sequence } from './fault-types.ts'
import type { Machine } from './os/machine.ts'

/** A random fault whose target is chosen only when it begins, because a scenario may start processes at any time. */
export interface PlannedFault {
  /**
   * Identifies the fault within its seed. Each fault has a random generator of its own, derived from this number. So
   * leaving one fault out of a replay does not change the others.
   */
  readonly number: number
  readonly type: FaultType
  /** Milliseconds since the previous fault began. */
  readonly after: number
  readonly duration: number
  /** Chooses the target among the machines. Returns undefined if none of them can have this fault. */
  chooseTarget(machines: readonly Machine[], leader: Machine | undefined): Fault | undefined
}

/** A fault draws its duration from one of these ranges, in milliseconds. */
const durationRanges = [
  // Shorter than an election.
  [20, 1000],
  // Longer than an election. This range appears twice, so that it is drawn twice as often.
  [1000, 5000],
  [1000, 5000],
  // Long enough to outlast a call's timeout or a lease.
  [5000, 15_000],
  [10_000, 40_000],
] as const

/**
 * Random faults may overlap, and could keep even a correct program from ever finishing. So time alternates between
 * active periods and quiet ones, which have no random faults. Each period has this length.
 */
const periodMs = 60_000

/** Returns how much is left of the active period, `elapsed` ms after the faults started. It is 0 in a quiet period. */
export function timeUntilQuiet(elapsed: number): number {
  return Math.max(0, periodMs - (elapsed % (2 * periodMs)))
}

const numbersPerBlock = 1000
const sequences: readonly Sequence[] = ['timed', 'aimed', 'extra']

/**
 * Returns the number of the fault at this index of a sequence. A seed has three endless sequences of faults:
 *
 * - `timed` faults begin at random times.
 * - `aimed` faults begin during a client's call.
 * - `extra` faults also begin at random times, but have the types that are off by default.
 *
 * So that no two faults have the same number, the sequences take blocks of numbers in turn:
 *
 *     timed   1 to 1000,    then 3001 to 4000, ...
 *     aimed   1001 to 2000, then 4001 to 5000, ...
 *     extra   2001 to 3000, then 5001 to 6000, ...
 */
export function faultNumber(sequence: Sequence, index: number): number {
  const round = Math.floor(index / numbersPerBlock)
  const block = round * sequences.length + sequences.indexOf(sequence)
  return block * numbersPerBlock + (index % numbersPerBlock) + 1
}

/** Yields the faults of a seed's `timed` or `extra` sequence, without end. The `FaultInjector` begins them. */
export function* planFaults(
  draws: Draws,
  sequence: Sequence,
  allowed: readonly FaultType[],
): Generator<PlannedFault, never> {
  // `draws.for` returns the random generator with this name, which is independent of all others.
  const seedRandom = draws.for(sequence === 'timed' ? 'faults' : `${sequence} faults`)

  // Each seed uses only some of the types, so that those few often occur together.
  const subset = allowed.filter(() => chance(seedRandom, 0.4))
  const types = subset.length > 0 ? subset : allowed

  // Each seed also has its own rate of faults. The `extra` ones tend to be further apart than the `timed` ones.
  const longestGapMs = pick(seedRandom, sequence === 'timed' ? [4000, 10_000, 25_000] : [15_000, 40_000])

  for (let index = 0; ; index++) {
    const number = faultNumber(sequence, index)
    const random = draws.for(`fault ${number}`)
    const type = pick(random, types)
    const [shortest, longest] = pick(random, durationRanges)
    // The first fault comes early, so that it overlaps even a short scenario.
    const gapLimitMs = index === 0 ? pick(random, [50, 500, 3000]) : longestGapMs

    yield {
      number,
      type,
      after: between(random, 0, gapLimitMs),
      duration: between(random, shortest, longest),
      chooseTarget: (machines, leader) => drawTarget(type, machines, leader, random),
    }
  }
}

function drawTarget(
  type: FaultType,
  machines: readonly Machine[],
  leader: Machine | undefined,
  random: RandomState,
): Fault | undefined {
  // A disk fault would be wasted on a machine that does not use its disk.
  const { affects } = faultKinds[type]
  const candidates = affects === 'disk' ? machines.filter(({ storage }) => storage.isUsed) : machines
  if (candidates.length === 0) return undefined

  // One fault in five goes straight to the leader, if there is one.
  const randomMachine = pick(random, candidates)
  const target = chance(random, 0.2) ? (leader ?? randomMachine) : randomMachine

  // Some network faults hit only the link to one peer, instead of all of the target's links.
  const others = machines.filter((machine) => machine !== target)
  const isOnOneLink = affects === 'links' && others.length > 0 && chance(random, 0.3)
  return { type, target, peer: isOnOneLink ? pick(random, others) : undefined }
}
