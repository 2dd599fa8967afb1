import type { RandomState } from 'synod/internal/core'
import { between, chance, pick } from 'synod/internal/simulator'
import type { Draws } from 'synod/internal/simulator'
import { faultKinds } from './faults.ts'
import type { Fault, FaultType, Sequence } from './faults.ts'
import type { Machine } from './os/machine.ts'

/** A random fault whose target is chosen only when it begins, because a scenario may start processes at any time. */
export interface PlannedFault {
  /** Identifies the fault. It also seeds the fault's random draws, so the others stay the same if it is left out. */
  readonly number: number
  readonly type: FaultType
  /** Milliseconds since the previous fault began. */
  readonly after: number
  readonly duration: number
  /** Chooses the target among the machines. Returns undefined if none of them can have this fault. */
  aim(machines: readonly Machine[], leader: Machine | undefined): Fault | undefined
}

/** Ranges in milliseconds: shorter than an election, longer than one, and longer than a call's timeout or a lease. */
const durations = [
  [20, 1000],
  [1000, 5000],
  [1000, 5000],
  [5000, 15_000],
  [10_000, 40_000],
] as const

/**
 * Random faults may overlap, and could keep a correct program from ever finishing. So each active period of this length
 * is followed by an equally long one without any.
 */
const periodMs = 60_000

/** Returns how much is left of the active period, `elapsed` ms after the first began. It is 0 in a quiet period. */
export function timeUntilQuiet(elapsed: number): number {
  return Math.max(0, periodMs - (elapsed % (2 * periodMs)))
}

const numbersPerBlock = 1000
const sequences: readonly Sequence[] = ['timed', 'aimed', 'extra']

/**
 * The number of a sequence's fault at this index. Timed faults count from 1, aimed ones from 1001, and extra ones from
 * 2001. In a very long run, the three take further blocks of 1,000 numbers in turn.
 */
export function faultNumber(sequence: Sequence, index: number): number {
  const round = Math.floor(index / numbersPerBlock)
  const block = round * sequences.length + sequences.indexOf(sequence)
  return block * numbersPerBlock + (index % numbersPerBlock) + 1
}

/**
 * An endless sequence of a seed's faults, which the `FaultInjector` begins at their times. Each seed has its own rate,
 * and uses only some of the types, so that a few types often occur together.
 */
export function* planFaults(
  draws: Draws,
  sequence: Sequence,
  allowed: readonly FaultType[],
): Generator<PlannedFault, never> {
  const seedRandom = draws.for(sequence === 'timed' ? 'faults' : `${sequence} faults`)
  const subset = allowed.filter(() => chance(seedRandom, 0.4))
  const types = subset.length > 0 ? subset : allowed
  const longestGap = pick(seedRandom, sequence === 'timed' ? [4000, 10_000, 25_000] : [15_000, 40_000])

  for (let index = 0; ; index++) {
    const number = faultNumber(sequence, index)
    const random = draws.for(`fault ${number}`)
    const type = pick(random, types)
    const [shortest, longest] = pick(random, durations)
    yield {
      number,
      type,
      // The first fault comes early, so that it overlaps even a short scenario.
      after: between(random, 0, index === 0 ? pick(random, [50, 500, 3000]) : longestGap),
      duration: between(random, shortest, longest),
      aim: (machines, leader) => aim(type, machines, leader, random),
    }
  }
}

function aim(
  type: FaultType,
  machines: readonly Machine[],
  leader: Machine | undefined,
  random: RandomState,
): Fault | undefined {
  const { affects } = faultKinds[type]
  const candidates = affects === 'disk' ? machines.filter(({ storage }) => storage.isUsed) : machines
  if (candidates.length === 0) return undefined

  const randomMachine = pick(random, candidates)
  const target = chance(random, 0.2) ? (leader ?? randomMachine) : randomMachine

  const others = machines.filter((machine) => machine !== target)
  const hasPeer = affects === 'links' && others.length > 0 && chance(random, 0.3)
  return { type, target, peer: hasPeer ? pick(random, others) : undefined }
}
