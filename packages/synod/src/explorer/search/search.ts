import { checkReleasedOptions, oneOf, type Rules } from '../../core/index.ts'
import { Batch } from '../batch.ts'
import { lowestBit } from '../bits.ts'
import { Fingerprints } from '../fingerprints.ts'
import { withinMemory } from '../memory.ts'
import { bitsOf, type Space } from '../space.ts'
import { Numbers } from '../numbers.ts'
import { checkLiveness, unchecked } from './liveness.ts'
import { pathTo, type Finding, type Path } from './path.ts'
import { Pending } from './pending.ts'
import { commonRules, searchAdvice } from './search-rules.ts'

/** Options for `search`. */
export interface SearchOptions {
  /** The search order. Breadth first finds the shortest counterexamples. Default: `breadth`. */
  readonly order?: 'breadth' | 'depth'
  /**
   * When to stop. The state at which the search stops is not expanded, which means that its successors are not
   * generated. Default: `violation`.
   *
   * - `violation`: at the first state that violates an `always` property.
   * - `together`: at the first state that violates all `always` properties and satisfies all `sometimes` properties at
   *   once, as the model checker Stateright does.
   * - `never`: only when all states have been visited.
   */
  readonly stop?: 'violation' | 'together' | 'never'
  /** Stops the search after about this many states. Every state found is still checked. Default: no limit. */
  readonly maxStates?: number
  /** Selects the hash function for state fingerprints. */
  readonly seed?: number
}

const rules: Rules<SearchOptions> = {
  order: oneOf('breadth', 'depth'),
  stop: oneOf('violation', 'together', 'never'),
  ...commonRules,
}

/** The result of a search: how much of the state space it covered, and what it found. */
export interface SearchReport {
  /** The number of distinct states. */
  readonly states: number
  /** The number of states generated, including duplicates. */
  readonly generated: number
  /** The number of breadth-first levels. Only a breadth-first search sets it. */
  readonly depth: number
  /** The number of states without a successor. */
  readonly ends: number
  /** Whether the search stopped because it ran out of memory. */
  readonly outOfMemory: boolean
  /** Whether every state within the bounds was visited. */
  readonly complete: boolean
  /** The number of states that were found but not expanded. */
  readonly pending: number
  readonly findings: readonly Finding[]
  /**
   * The `eventually` properties that were neither proven nor refuted. Either a run reached a bound before the property
   * held, or the property was not checked, which takes a complete `search` that violates no `always` property.
   */
  readonly unproven: readonly string[]
  /** The size of the table of visited states, in bytes. */
  readonly bytes: number
}

/** A search's periodic progress report. */
export interface Progress {
  readonly states: number
  readonly depth: number
}

/** Yields progress reports. The caller can stop the search by passing `false` to `next`. */
export type Searching = Generator<Progress, SearchReport, boolean | undefined>

/** The number of states that are expanded between progress reports. */
export const statesPerProgress: number = 1 << 12

/** The number of states to look up in one batch, which lets their memory accesses overlap. */
const batchSize = 32

/** Visits every reachable state once, and checks the properties in each. By default it stops at the first violation. */
export function search(space: Space, options: SearchOptions = {}): SearchReport {
  return runToEnd(searching(space, options))
}

/** Runs a search without interruption, and returns its report. */
export function runToEnd(run: Searching): SearchReport {
  for (;;) {
    const { done, value } = run.next()
    if (done === true) return value
  }
}

/** Like `search`, but yields its progress so that the caller can stop it. */
export function* searching(space: Space, options: SearchOptions = {}): Searching {
  checkReleasedOptions('search', options, rules, searchAdvice)
  const { order = 'breadth', stop = 'violation', maxStates = Infinity } = options

  const frontier = new Frontier(space, order, options.seed)
  const decided = new Decided(space)
  const { known, pending } = frontier

  // Phase 1: take each pending state, check its properties, and expand it. This can end early in two ways:
  // - `foundStopState`: the `stop` option ends the search at a state, usually because of a violation.
  // - `mayExpand` becomes false: memory has run out, there are more than `maxStates` states, or the caller says stop.
  let foundStopState = false
  let mayExpand = frontier.begin()
  for (let expanded = 1; pending.size > 0 && mayExpand; expanded++) {
    const index = frontier.take()
    foundStopState = decided.examine(frontier.state, index, stop)
    if (foundStopState) break

    mayExpand = frontier.expand(index, maxStates) && known.size <= maxStates

    if (mayExpand && expanded % statesPerProgress === 0) {
      // Some found states may still wait in a batch. Add them to `known` first, so that the report counts them.
      mayExpand = frontier.flushBatch()
      if (mayExpand) mayExpand = (yield { states: known.size, depth: frontier.depth }) !== false
    }
  }

  mayExpand = frontier.flushBatch() && mayExpand
  // If memory ran out, the state that was being expanded has left the queue without being finished, so it counts too.
  const unexpanded = pending.size + (frontier.outOfMemory ? 1 : 0)
  const { depth } = frontier

  // Phase 2: if the expansion was cut short, the pending states are still checked. The report counts them, so it must
  // not miss a violation in one of them.
  for (let checked = 1; pending.size > 0 && !foundStopState && !mayExpand; checked++) {
    const index = frontier.take()
    foundStopState = decided.examine(frontier.state, index, stop)
    if (checked % statesPerProgress === 0) yield { states: known.size, depth }
  }

  const findings = decided.decisions.map(({ property, stateIndex }) =>
    finding(space, property, pathTo(space, stateIndex, frontier.parents, known)),
  )
  const complete = mayExpand && !foundStopState

  // Phase 3: the `eventually` properties need the graph of all states. Unless they are checked, they count as unproven.
  let liveness = unchecked(space)
  const violatesInvariant = findings.some(({ kind }) => kind === 'always')
  if (complete && !violatesInvariant) {
    frontier.outOfMemory = !withinMemory(() => {
      liveness = checkLiveness(space, known, frontier.parents)
    })
  }

  return {
    states: known.size,
    generated: frontier.generated,
    depth: order === 'breadth' ? depth : 0,
    ends: frontier.deadEnds,
    outOfMemory: frontier.outOfMemory,
    complete,
    pending: unexpanded,
    findings: [...findings, ...liveness.findings],
    unproven: liveness.unproven,
    bytes: known.bytes,
  }
}

/**
 * The states that were found, and those that are still to be expanded.
 *
 * Looking up a state in `known` is mostly a wait for memory, and several lookups at once can wait together. So a
 * generated state first goes into `batch`. When the batch is flushed, each new state gets the next index in `known`,
 * and joins `pending`.
 */
class Frontier {
  readonly known: Fingerprints
  /** For each state, the index of the state from which it was first reached, or -1 for an initial state. */
  readonly parents = new Numbers()
  readonly pending = new Pending()
  /** The state that was taken last. */
  state: Int32Array
  /** The number of states generated, including duplicates. */
  generated = 0
  /** The number of breadth-first levels that have been begun. */
  depth = 0
  /** The number of states without a successor. */
  deadEnds = 0
  outOfMemory = false
  private readonly batch = new Batch()
  private readonly space: Space
  private readonly order: 'breadth' | 'depth'
  /** Adds a generated state to the batch. This and the next function are fields, to be allocated only once. */
  private readonly visit: (found: Int32Array) => void
  private readonly generateSuccessors = (): void => this.space.successors(this.state, this.visit)
  /** The index of the state that is being expanded. */
  private parent = -1
  /** The index of the first state of the next breadth-first level. */
  private levelEnd = 0

  constructor(space: Space, order: 'breadth' | 'depth', seed: number | undefined) {
    this.space = space
    this.order = order
    this.known = new Fingerprints(seed)
    this.state = new Int32Array(space.width)
    const { batch } = this
    const { representative } = space
    this.visit = (found) => {
      this.generated++
      // With symmetry reduction, one representative stands for all states that differ only in node names.
      batch.push(representative === undefined ? found : representative(found), this.parent)
    }
  }

  /** Adds the initial states. Returns false if memory ran out. */
  begin(): boolean {
    this.outOfMemory = !withinMemory(() => this.space.starts(this.visit))
    return this.flushBatch()
  }

  /** Moves the next pending state into `state`, and returns its index. */
  take(): number {
    const { space, pending } = this
    // `width` is the number of integers in a state. It can grow during the search.
    if (this.state.length < space.width) this.state = new Int32Array(space.width)
    const index = this.order === 'breadth' ? pending.shift(this.state) : pending.pop(this.state)

    // Breadth first, states are taken in the order of their indexes. When a level begins, all of its states are known,
    // and none of the next level is.
    if (index >= this.levelEnd) {
      this.depth++
      this.levelEnd = this.known.size
    }
    return index
  }

  /** Generates the successors of `state`, which has this index. Returns false if there was no memory for them. */
  expand(index: number, maxStates: number): boolean {
    const { generated: generatedBefore, batch, pending, known } = this
    this.parent = index
    this.outOfMemory = !withinMemory(this.generateSuccessors)
    if (this.generated === generatedBefore) this.deadEnds++

    // The batch normally waits until it is full. It cannot if the next state to expand must come from it, or if a level
    // ends here, because `take` then needs the exact number of known states.
    const holdsNextState = this.order === 'depth' || pending.size === 0
    const endsLevel = index + 1 >= this.levelEnd
    const isFull = batch.count >= batchSize || known.size + batch.count > maxStates
    return holdsNextState || endsLevel || isFull || this.outOfMemory ? this.flushBatch() : true
  }

  /** Looks up the found states, and keeps the new ones for expansion. Returns false if memory ran out. */
  flushBatch(): boolean {
    if (this.batch.count > 0) {
      const hadMemory = withinMemory(() => this.addBatch())
      if (!hadMemory) this.outOfMemory = true
    }
    return !this.outOfMemory
  }

  private addBatch(): void {
    const { batch, known, parents, pending } = this
    // The batch stores its states back to back in `words`. State i begins at `from(i)`, and ends at `ends[i]`.
    const totalWords = batch.from(batch.count)

    // Reserve memory first, so that no state becomes known without being queued.
    parents.reserve(batch.count)
    pending.reserve(totalWords, batch.count)
    // This writes each state's index to `batch.numbers`.
    known.addAll(batch)

    for (let i = 0; i < batch.count; i++) {
      const index = batch.numbers[i] ?? 0
      // A negative result means that the state is already known.
      if (index < 0) continue
      parents.push(batch.parents[i] ?? 0)
      pending.push(batch.words, index, batch.from(i), batch.ends[i])
    }
    batch.clear()
  }
}

/** Describes a path to a state that decides a property. */
export function finding(space: Space, property: number, { start, steps, state }: Path): Finding {
  const { name = '', kind = 'always' } = space.properties[property] ?? {}
  return { property: name, kind, text: space.finding(state, property), start, path: steps }
}

/**
 * The decided properties, each with the first state that decides it. A state decides an `always` property by violating
 * it, and a `sometimes` property by satisfying it.
 */
export class Decided {
  /** The indexes of each decided property and of the state that decided it, in the order of discovery. */
  readonly decisions: { readonly property: number; readonly stateIndex: number }[] = []
  private readonly space: Space
  /** The properties that are not decided yet. In this mask and the next two, bit i stands for `space.properties[i]`. */
  private open: number
  /** The `always` properties. */
  private readonly always: number
  /** The properties that one state must decide for `stop: 'together'`: the user's, but not the built-in ones. */
  private readonly awaited: number

  constructor(space: Space) {
    this.space = space
    this.open = bitsOf(space, ({ kind }) => kind !== 'eventually')
    this.always = bitsOf(space, ({ kind }) => kind === 'always')
    this.awaited = this.open & bitsOf(space, ({ builtIn }) => builtIn !== true)
  }

  /** Records the open properties that a state decides, and returns whether the search must stop at that state. */
  examine(state: Int32Array, index: number, stop: SearchOptions['stop']): boolean {
    // A property that is decided needs no further checks. The exception is `together`, for which one state must decide
    // all properties, whatever earlier states did. -1 has all bits set.
    const propertiesToCheck = stop === 'together' ? -1 : this.open
    const decided = this.space.judge(state, propertiesToCheck)
    const newlyDecided = decided & this.open

    // Each round takes the lowest bit that is set, and then clears it.
    for (let rest = newlyDecided; rest !== 0; rest &= rest - 1)
      this.decisions.push({ property: lowestBit(rest), stateIndex: index })
    this.open &= ~newlyDecided

    if (stop === 'together') return (decided & this.awaited) === this.awaited
    return stop === 'violation' && (newlyDecided & this.always) !== 0
  }
}
