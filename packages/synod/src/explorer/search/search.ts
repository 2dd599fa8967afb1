import { checkReleasedOptions, oneOf, type Rules } from '../../core/index.ts'
import { withinMemory } from '../memory.ts'
import type { Space } from '../space.ts'
import { Decided, describeFinding } from './decided.ts'
import { Frontier } from './frontier.ts'
import { checkLiveness, unchecked } from './liveness.ts'
import { pathTo } from './path.ts'
import { commonRules, searchAdvice } from './search-rules.ts'
import { runToEnd, statesPerProgress, type Searching, type SearchOptions, type SearchReport } from './search-run.ts'

// The model checker's exhaustive search. It takes each state that it has found, checks its properties, and _expands_
// it, which means that it generates the state's successors.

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
  checkReleasedOptions('search', options, rules, searchAdvice)
  const { order = 'breadth', stop = 'violation', maxStates = Infinity } = options

  const frontier = new Frontier(space, order, options.seed)
  // Collects the properties that some state has decided: an invariant by violating it, or a goal by reaching it.
  const decided = new Decided(space)
  // `known` numbers all states that were found, and `pending` holds those that are still to be checked and expanded.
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

    const hadMemory = frontier.expand(index, maxStates)
    mayExpand = hadMemory && known.size <= maxStates

    if (mayExpand && expanded % statesPerProgress === 0) {
      // Some found states may still wait in a batch. Add them to `known` first, so that the report counts them.
      mayExpand = frontier.flushBatch()
      if (!mayExpand) break

      const continues = yield { states: known.size, depth: frontier.depth }
      mayExpand = continues !== false
    }
  }

  const lastBatchFit = frontier.flushBatch()
  if (!lastBatchFit) mayExpand = false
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
    describeFinding(space, property, pathTo(space, stateIndex, frontier.parents, known)),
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
