import { aNonNegativeNumber, aPositiveNumber, checkOptions, type Rules } from '../../core/index.ts'
import { choose, present, seeded, type RandomState } from '../../core/index.ts'
import { Fingerprints } from '../fingerprints.ts'
import { withinMemory } from '../memory.ts'
import type { Space } from '../space.ts'
import { unchecked } from './liveness.ts'
import { initials, startAt, stepTo, widened, type Finding, type Step } from './path.ts'
import { commonRules, searchAdvice } from './search-rules.ts'
import { Decided, describeFinding } from './decided.ts'
import { runToEnd } from './search-run.ts'
import type { Searching, SearchOptions, SearchReport } from './search-run.ts'

/** Options for `randomWalk`. */
export interface WalkOptions extends Pick<SearchOptions, 'maxStates'> {
  /** The seed for the random choices. Default: 1. */
  readonly seed?: number
  /** The number of walks, each from an initial state. Default: 1,000. */
  readonly walks?: number
  /** The maximum number of events in one walk. Default: 1,000. */
  readonly steps?: number
}

const rules: Rules<WalkOptions> = { walks: aPositiveNumber, steps: aNonNegativeNumber, ...commonRules }

/**
 * Samples random paths through a model that is too large to search. A walk ends when no event is possible, or after
 * `steps` events. The first violation ends the search.
 */
export function randomWalk(space: Space, options: WalkOptions = {}): SearchReport {
  return runToEnd(walking(space, options))
}

/** Like `randomWalk`, but yields its progress so that the caller can stop it. */
export function* walking(space: Space, options: WalkOptions = {}): Searching {
  checkOptions('randomWalk', options, rules, searchAdvice)
  const { seed = 1, walks = 1000, steps = 1000, maxStates = Infinity } = options
  const walker = new Walker(space, seed)
  const { known } = walker

  let outOfMemory = false
  for (let walk = 0; walk < walks; walk++) {
    if (walker.hasViolation || outOfMemory || known.size >= maxStates) break
    outOfMemory = !withinMemory(() => walker.walk(steps))
    // The caller stops the search by passing false to `next`.
    const continues = yield { states: known.size, depth: walker.depth }
    if (continues === false) break
  }

  const { generated, depth, ends, findings } = walker
  const { size: states, bytes } = known
  // An `eventually` property can only be checked on the complete graph of states, so all of those stay unproven.
  const { unproven } = unchecked(space)
  return { states, generated, depth, ends, outOfMemory, complete: false, pending: 0, findings, unproven, bytes }
}

/**
 * Runs one walk at a time, and accumulates the results. The `space` is the model, whose states are arrays of integers.
 * A _finding_ reports a property, together with the path to a state that violates or reaches it.
 */
class Walker {
  /** The distinct states that all walks have visited. They are only counted: a walk may visit a state again. */
  readonly known = new Fingerprints()
  readonly findings: Finding[] = []
  /** The number of successors that were computed, whether or not a walk took them. */
  generated = 0
  /** The number of states in the longest walk. */
  depth = 0
  /** The number of walks that ended in a state without a successor. */
  ends = 0
  /** Whether a walk has violated an `always` property. */
  hasViolation = false
  private readonly space: Space
  private readonly stream: RandomState
  /** Tracks the properties that a state has _decided_: an invariant by violating it, or a goal by reaching it. */
  private readonly decided: Decided
  /** The initial states. The first walk computes them, where running out of memory is handled. */
  private starts: readonly Int32Array[] = []

  constructor(space: Space, seed: number) {
    this.space = space
    this.stream = seeded(seed)
    this.decided = new Decided(space)
  }

  /** Runs one walk. If it throws `OutOfMemory`, the findings so far are kept. */
  walk(steps: number): void {
    const { space, stream } = this
    if (this.starts.length === 0) this.starts = initials(space)
    const start = this.starts.length === 1 ? 0 : choose(stream, this.starts.length)
    let state = present(this.starts[start], 'a space has an initial state')

    // The position of each step among its state's successors, from which `describeWalk` can repeat the walk.
    const choices: number[] = []
    this.visit(state, start, choices)

    while (!this.hasViolation && choices.length !== steps) {
      const successors = this.successors(state)
      if (successors.length === 0) {
        this.ends++
        return
      }

      const chosen = choose(stream, successors.length)
      choices.push(chosen)
      state = present(successors[chosen], 'the chosen successor must exist')
      this.visit(state, start, choices)
    }
  }

  /**
   * Checks and counts a state. The walk reached it from initial state number `start`, by these choices of successors.
   */
  private visit(state: Int32Array, start: number, choices: readonly number[]): void {
    const { space, findings, decided } = this
    const { representative = (same) => same } = space
    this.depth = Math.max(this.depth, choices.length + 1)

    // Other searches record a state's index, to find the path to it later. A walk has its choices for that.
    const unusedIndex = 0
    // `examine` checks the properties. With 'violation', it returns true if this state violates an invariant.
    this.hasViolation = decided.examine(state, unusedIndex, 'violation')

    // Each property that this state is the first to decide has just been appended to `decisions`, and needs a finding.
    while (findings.length < decided.decisions.length) {
      const { property } = present(decided.decisions[findings.length], 'a decided property must lack its finding')
      findings.push(describeWalk(space, property, start, choices))
    }

    // The state is stored last, so that it has been checked even if there is no memory for it. With symmetry reduction,
    // states that differ only in node names have one representative, and count once.
    this.known.add(representative(state))
  }

  private successors(state: Int32Array): Int32Array[] {
    const { space } = this
    const all: Int32Array[] = []
    // States get wider as the model discovers more messages, so an older state has to be padded first. The space may
    // reuse the array `next`, so each successor is copied.
    space.successors(widened(space, state), (next) => void all.push(next.slice()))
    this.generated += all.length
    return all
  }
}

/** Repeats the walk, and describes each step. */
function describeWalk(space: Space, property: number, start: number, choices: readonly number[]): Finding {
  const begin = startAt(space, start)
  const steps: Step[] = []
  let { state } = begin

  for (const choice of choices) {
    // `stepTo` calls the function for each successor in order, and takes the one for which it returns true.
    let position = 0
    const step = stepTo(space, state, () => position++ === choice)
    steps.push(step.described)
    state = step.next
  }
  return describeFinding(space, property, { start: begin.described, steps, state: widened(space, state) })
}
