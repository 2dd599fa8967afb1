import { checkOptions, oneOf, type Rules } from '../../core/index.ts'
import { withinMemory } from '../memory.ts'
import type { Space } from '../space.ts'
import { Decided, describeFinding } from './decided.ts'
import { Frontier } from './frontier.ts'
import { checkLiveness, unchecked } from './liveness.ts'
import { pathTo } from './path.ts'
import { commonRules, searchAdvice } from './search-rules.ts'
import { runToEnd, statesPerProgress } from './search-run.ts'
import type { Progress, Searching, SearchOptions, SearchReport } from './search-run.ts'

// The model checker's exhaustive search. It takes each state that it has found, checks its properties, and _expands_
// it, which means that it generates the state's successors. A `Space` is the model: its initial states, their
// successors, and the properties. Those are invariants (`always`), goals (`sometimes`) and liveness (`eventually`).

const rules: Rules<SearchOptions> = {
  order: oneOf('breadth', 'depth'),
  stop: oneOf('violation', 'together', 'never'),
  ...commonRules,
}

/** Visits every reachable state once, and checks the properties in each. By default it stops at the first violation. */
export function search(space: Space, options: SearchOptions = {}): SearchReport {
  return runToEnd(searching(space, options))
}

/** Like `search`, but yields its progress so that the caller can stop it. */
export function* searching(space: Space, options: SearchOptions = {}): Searching {
  checkOptions('search', options, rules, searchAdvice)
  const { order = 'breadth', stop = 'violation', maxStates = Infinity } = options

  const frontier = new Frontier(space, order, options.seed)
  // Collects the properties that some state has decided: an invariant by violating it, or a goal by reaching it.
  const decided = new Decided(space)
  // `known` numbers all states that were found, and `pending` holds those that are still to be checked and expanded.
  const { known, pending } = frontier

  // Phase 1: check and expand the states.
  const ending = yield* expandAll(frontier, decided, stop, maxStates)
  // Successors are collected in a batch before they are added to `known`. Adding them fails if memory runs out.
  const lastBatchFit = frontier.flushBatch()
  const isCutShort = ending === 'cut short' || !lastBatchFit
  let foundStopState = ending === 'stop state'

  // If memory ran out, the state that was being expanded has left the queue without being finished, so it counts too.
  const unexpanded = pending.size + (frontier.outOfMemory ? 1 : 0)
  const { depth } = frontier

  // Phase 2: if the expansion was cut short, the pending states are still checked. The report counts them, so it must
  // not miss a violation in one of them.
  for (let checked = 1; pending.size > 0 && isCutShort && !foundStopState; checked++) {
    const index = frontier.take()
    foundStopState = decided.examine(frontier.state, index, stop)
    if (checked % statesPerProgress === 0) yield { states: known.size, depth }
  }

  const findings = decided.decisions.map(({ property, stateIndex }) =>
    describeFinding(space, property, pathTo(space, stateIndex, frontier.parents, known)),
  )
  const complete = !isCutShort && !foundStopState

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
 * Why `expandAll` has returned:
 *
 * - `done`: no state is pending.
 * - `stop state`: the option `stop` ends the search at a state, usually because of a violation.
 * - `cut short`: memory has run out, there are more than `maxStates` states, or the caller has stopped the search.
 */
type Ending = 'done' | 'stop state' | 'cut short'

/** Takes each pending state, checks its properties, and expands it. Yields its progress from time to time. */
function* expandAll(
  frontier: Frontier,
  decided: Decided,
  stop: NonNullable<SearchOptions['stop']>,
  maxStates: number,
): Generator<Progress, Ending, boolean | undefined> {
  const { known, pending } = frontier
  const startsFit = frontier.begin()
  if (!startsFit) return 'cut short'

  for (let expanded = 1; pending.size > 0; expanded++) {
    // `take` loads the next pending state into `frontier.state`, and returns its number.
    const index = frontier.take()
    const isStopState = decided.examine(frontier.state, index, stop)
    if (isStopState) return 'stop state'

    const successorsFit = frontier.expand(index, maxStates)
    const mayExpandMore = successorsFit && known.size <= maxStates
    if (!mayExpandMore) return 'cut short'
    if (expanded % statesPerProgress !== 0) continue

    // Some found states may still wait in a batch. Add them to `known` first, so that the progress counts them.
    const batchFit = frontier.flushBatch()
    if (!batchFit) return 'cut short'
    const continues = yield { states: known.size, depth: frontier.depth }
    if (continues === false) return 'cut short'
  }
  return 'done'
}
