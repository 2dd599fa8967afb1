import type { Milliseconds, NodeId } from '../../core/index.ts'
import { chance, pick, type Draws } from './draws.ts'
import { patterns } from './strike-patterns.ts'
import { StepGenerator } from './strike-steps.ts'
import type { Step, Strike } from './strikes.ts'

interface StrikeOptions {
  /** The time scale, which is close to the election timeout. */
  readonly pace: Milliseconds
  readonly duration: Milliseconds
  /** The nodes that may lose durable data. */
  readonly frail: readonly NodeId[]
}

/** The strikes of a run, and the times of the admin operations that go with them. */
export interface DrawnStrikes {
  readonly strikes: readonly Strike[]
  readonly adminTimes: readonly Milliseconds[]
}

/**
 * Generates the strikes of a plan. A strike is a scripted sequence of faults that events trigger (see strikes.ts), and
 * is built from one of the `patterns`.
 *
 * The strikes follow each other, so that most find a working cluster and reach the events that they wait for. Admin
 * operations come between them, where they can take effect, or at the beginning of a strike that waits for a change.
 */
export function drawStrikes(draws: Draws, { pace, duration, frail }: StrikeOptions): DrawnStrikes {
  const stream = draws.for('swarm: strikes')
  const generator = new StepGenerator(stream, pace)

  // As with the types of faults, each run has only some of the patterns. Some need membership changes or disk damage.
  const hasChanges = chance(stream, 0.6)
  const hasDamage = frail.length > 0 && chance(stream, 0.7)
  const possiblePatterns = patterns.filter(
    ({ damages, changes }) => (hasDamage || !damages) && (hasChanges || !changes),
  )
  // The run uses one pattern for certain, all possible ones with a membership change, and half of the rest.
  const chosenPatterns = [
    pick(stream, possiblePatterns),
    ...possiblePatterns.filter(({ changes }) => changes || chance(stream, 0.5)),
  ]

  const strikes: Strike[] = []
  const adminTimes: Milliseconds[] = []
  // `generator.time(min, max)` is a random time between these multiples of the pace.
  for (let at = generator.time(1, 2); at < duration; at += generator.time(1.5, 4)) {
    if (hasChanges && chance(stream, 0.3)) {
      adminTimes.push(at)
      at += generator.time(0.3, 1.5)
    }

    const { pattern, damages, changes } = pick(stream, chosenPatterns)
    if (changes) adminTimes.push(at + 1)

    // Most strikes also send reads to all members while they last.
    const reads: Step[] = chance(stream, 0.6) ? [{ type: 'reads', for: generator.long() }] : []
    const steps = [...reads, ...pattern(generator)]
    strikes.push({ at, for: 4 * pace, ...(damages && { frail: pick(stream, frail) }), steps })
  }

  return { strikes: strikes.filter(({ at }) => at < duration), adminTimes: adminTimes.filter((at) => at < duration) }
}

/** Drops the strikes with a step that amounts to one of these types of faults, or to an admin operation (`errands`). */
export function strikesWithout(strikes: readonly Strike[], types: readonly string[]): Strike[] {
  const isLeftOut = (step: Step): boolean => faultTypesOf(step).some((type) => types.includes(type))
  return strikes.filter(({ steps }) => !steps.some(isLeftOut))
}

/** Returns the fault types, as `--without` names them, that a step may amount to. */
function faultTypesOf(step: Step): readonly string[] {
  if (step.type === 'transfer') return ['errands']
  if (step.type === 'stalledApply') return ['stall']
  if (step.type === 'copy') return ['revert', 'crash']
  if (step.type === 'powerCut' || step.type === 'truncation') return [step.type, 'crash']
  if (step.type === 'partition' && step.resets) return ['partition', 'flapping']
  if (step.type === 'hold') return ['latency', 'reordering', 'duplication']
  return [step.type]
}
