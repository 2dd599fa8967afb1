import type { Milliseconds, NodeId } from '../../core/index.ts'
import { chance, pick, type Draws } from './draws.ts'
import type { Pattern } from './patterns/pattern.ts'
import { patterns } from './strike-patterns.ts'
import { StepGenerator } from './strike-steps.ts'
import type { Step, Strike } from './strikes.ts'

// A _strike_ is a short script of faults for a simulated run, such as "wait for an election, then crash the new
// leader". It hits moments that faults at random times would rarely hit. A _pattern_ is a template from which strikes
// are generated. This file chooses the strikes of one run at random.

interface StrikeOptions {
  /** The unit for all times in this file. It is close to the protocol's election timeout. */
  readonly pace: Milliseconds
  /** No strike starts at this time or later. */
  readonly duration: Milliseconds
  /** The nodes whose disks may be damaged. */
  readonly frail: readonly NodeId[]
  /** The patterns of the plan's theme, if it has one. Most strikes then have one of these. */
  readonly favored?: readonly Pattern[] | undefined
}

export interface DrawnStrikes {
  readonly strikes: readonly Strike[]
  /** The times at which the run should start an admin operation, such as a membership change. */
  readonly adminTimes: readonly Milliseconds[]
  /** Those of `adminTimes` whose operations a strike asks for. */
  readonly timesOfStrikes: readonly Milliseconds[]
}

/** A strike drops the steps that are still waiting for their event after this many paces. */
const strikeTimeoutInPaces = 4
/** A strike that waits for more than two elections gets this many further paces for each. */
const electionPaces = 1.5

/**
 * Generates the strikes of a run. They are spread out in time, so that the cluster has usually recovered from one
 * strike when the next one starts. Otherwise the event that a strike waits for might never happen.
 */
export function drawStrikes(draws: Draws, { pace, duration, frail, favored = [] }: StrikeOptions): DrawnStrikes {
  // The strikes have their own stream of random numbers, so they do not affect the run's other random choices. The
  // string is the name of that stream.
  const random = draws.for('swarm: strikes')
  const generator = new StepGenerator(random, pace)
  const pacesBetween = (min: number, max: number): Milliseconds => generator.time(min, max)

  // To make the runs differ from each other, each run uses only some of the patterns. A pattern is ruled out if it
  // damages a disk, or waits for a membership change, and this run has no such thing.
  const favoredPatterns = patterns.filter(({ pattern }) => favored.includes(pattern))
  const allowsMembershipChanges = chance(random, 0.6) || favoredPatterns.some((entry) => entry.needsMembershipChange)
  const allowsDiskDamage = frail.length > 0 && chance(random, 0.7)
  const allowedPatterns = patterns.filter(
    ({ damagesDisk, needsMembershipChange }) =>
      (allowsDiskDamage || !damagesDisk) && (allowsMembershipChanges || !needsMembershipChange),
  )
  const chosenPatterns = [
    // One pattern is always chosen, so that the list is never empty.
    pick(random, allowedPatterns),
    // Add every pattern that waits for a membership change, and each of the others with a chance of one half.
    ...allowedPatterns.filter(({ needsMembershipChange }) => needsMembershipChange || chance(random, 0.5)),
  ]

  const strikes: Strike[] = []
  const adminTimes: Milliseconds[] = []
  const timesOfStrikes: Milliseconds[] = []
  for (let time = pacesBetween(1, 2); time < duration; time += pacesBetween(1.5, 4)) {
    // Sometimes run an admin operation first, and postpone the strike to give that operation time to take effect.
    if (allowsMembershipChanges && chance(random, 0.3)) {
      adminTimes.push(time)
      time += pacesBetween(0.3, 1.5)
    }

    const isFavored = favoredPatterns.length > 0 && chance(random, 0.8)
    const { pattern, damagesDisk } = pick(random, isFavored ? favoredPatterns : chosenPatterns)
    const steps = drawSteps(generator, pattern).filter(({ type }) => allowsMembershipChanges || type !== 'admin')

    // Each `admin` step gets an operation, which is ready just before the strike begins.
    const readyTimes = steps.filter(({ type }) => type === 'admin').map(() => time - 1)
    adminTimes.push(...readyTimes)
    timesOfStrikes.push(...readyTimes)

    const electionCount = steps.filter(({ on }) => on === 'elected').length
    const extraTime = Math.round(Math.max(0, electionCount - 2) * electionPaces * pace)
    const damagedNode = damagesDisk ? { frail: pick(random, frail) } : {}
    strikes.push({ at: time, for: strikeTimeoutInPaces * pace + extraTime, ...damagedNode, steps })
    time += extraTime
  }

  // Postponing may have pushed the last strike, and its admin operations, past the end.
  return {
    strikes: strikes.filter(({ at }) => at < duration),
    adminTimes: adminTimes.filter((at) => at < duration),
    timesOfStrikes,
  }
}

/** Most strikes also send reads to all members, for about as long as an election takes. */
function drawSteps(generator: StepGenerator, pattern: Pattern): Step[] {
  const readSteps: Step[] = chance(generator.stream, 0.6) ? [{ type: 'reads', for: generator.long() }] : []
  return [...readSteps, ...pattern(generator)]
}

/**
 * Implements the simulator's `--without` flag, with which a user turns off some types of faults. Returns the strikes
 * that cause none of the fault types in `excludedTypes`.
 */
export function strikesWithout(strikes: readonly Strike[], excludedTypes: readonly string[]): Strike[] {
  const isExcluded = (step: Step): boolean => faultTypesOf(step).some((type) => excludedTypes.includes(type))
  return strikes.filter(({ steps }) => !steps.some(isExcluded))
}

/** Returns the types of faults that a step may cause, under the names that `--without` uses. */
function faultTypesOf(step: Step): readonly string[] {
  // A leadership transfer is an admin operation. `--without` calls those "errands".
  if (step.type === 'transfer' || step.type === 'admin') return ['errands']
  // The node's state machine pauses, which is a partial stall of the node.
  if (step.type === 'stalledApply') return ['stall']
  // The node crashes and its disk is copied, so that a later step can revert the disk to that copy.
  if (step.type === 'copy') return ['revert', 'crash']
  // A power cut, or the loss of the end of the log, also takes the node down.
  if (step.type === 'powerCut' || step.type === 'truncation') return [step.type, 'crash']
  // This kind of partition also closes the connections, as a flapping link does.
  if (step.type === 'partition' && step.resets) return ['partition', 'flapping']
  // Messages are held back. Later ones may overtake them, and they may be delivered twice.
  if (step.type === 'hold') return ['latency', 'reordering', 'duplication']
  return [step.type]
}
