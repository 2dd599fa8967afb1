import { checkReleasedOptions, oneOf, present, type Rules } from '../../core/index.ts'
import { Fingerprints } from '../fingerprints.ts'
import { Interner } from '../interner.ts'
import { Numbers } from '../numbers.ts'
import { withinMemory } from '../memory.ts'
import type { Independence, Space } from '../space.ts'
import { unchecked } from './liveness.ts'
import { pathTo } from './path.ts'
import { Pending } from './pending.ts'
import { commonRules, searchAdvice } from './search-rules.ts'
import { statesPerProgress, Decided, finding, runToEnd } from './search.ts'
import type { Searching, SearchOptions, SearchReport } from './search.ts'

/** A sorted list of event IDs. */
type Events = readonly number[]

/** Options for `searchWithSleepSets`. */
export type SleepOptions = Pick<SearchOptions, 'maxStates' | 'seed'> & { readonly stop?: 'violation' | 'never' }

const rules: Rules<SleepOptions> = { stop: oneOf('violation', 'never'), ...commonRules }

/**
 * A depth-first search that visits the same states as `search`, with fewer transitions. If two events commute, it tries
 * only one of their orders (sleep sets, Godefroid 1996). Its counterexamples may not be the shortest.
 */
export function searchWithSleepSets(space: Space, options: SleepOptions = {}): SearchReport {
  return runToEnd(searchingWithSleepSets(space, options))
}

/**
 * Like `searchWithSleepSets`, but yields its progress so that the caller can stop it. If a state is reached again with
 * fewer sleeping events, the events that woke up are expanded.
 */
export function searchingWithSleepSets(space: Space, options: SleepOptions = {}): Searching {
  checkReleasedOptions('searchWithSleepSets', options, rules, searchAdvice)
  return new SleepSearch(space, options.seed).run(options.stop ?? 'violation', options.maxStates ?? Infinity)
}

/**
 * An event _sleeps_ in a state if the search need not try it there. Suppose that events a and b commute, and a was
 * tried first. Then a sleeps in the state after b, because "b, then a" leads to the same state as "a, then b".
 */
class SleepSearch {
  private readonly space: Space
  private readonly independence: Independence
  private readonly known: Fingerprints
  private readonly parents = new Numbers()
  private readonly pending = new Pending()
  private readonly sets = new Interner<Events>()
  /** For each state, the ID in `sets` of its sleeping events. */
  private readonly sleepSetIds = new Numbers()
  /**
   * A stack with two set IDs for each pending state: its sleeping events, and the events to expand. The latter is -1 on
   * the state's first visit, which expands all events that are awake.
   */
  private readonly tasks: number[] = []
  private generated = 0
  private ends = 0

  constructor(space: Space, seed: number | undefined) {
    this.space = space
    this.known = new Fingerprints(seed)
    this.independence = present(space.independence, 'sleep sets require a space that defines `independence`')
  }

  *run(stop: 'violation' | 'never', maxStates: number): Searching {
    const { space, known, pending, parents } = this
    const decided = new Decided(space)
    const none = this.sets.number([])

    // Initial states have the parent -1, and no sleeping events.
    let hasMemory = withinMemory(() => space.starts((state) => this.reach(state, -1, none)))
    let continues = hasMemory
    let isDecided = false
    let unexpanded = 0
    let state = new Int32Array(space.width)

    for (let taken = 1; pending.size > 0 && !isDecided; taken++) {
      if (state.length < space.width) state = new Int32Array(space.width)
      const index = pending.pop(state)
      const wokenId = this.tasks.pop() ?? -1
      const isFirstVisit = wokenId < 0
      const sleeping = this.sets.value(this.tasks.pop() ?? none)

      // A found state is checked even if it is not expanded any more.
      isDecided = isFirstVisit && decided.examine(state, index, stop)
      continues &&= known.size <= maxStates
      if (continues && !isDecided) {
        const woken = isFirstVisit ? undefined : this.sets.value(wokenId)
        hasMemory = withinMemory(() => this.expand(state, index, sleeping, woken))
        continues = hasMemory
      } else if (!continues && isFirstVisit) {
        unexpanded++
      }

      if (taken % statesPerProgress === 0) {
        const reply = yield { states: known.size, depth: 0 }
        if (reply === false) continues = false
      }
    }

    const findings = decided.indexes.map(([property, index]) =>
      finding(space, property, pathTo(space, index, parents, known)),
    )
    return {
      states: known.size,
      generated: this.generated,
      depth: 0,
      ends: this.ends,
      outOfMemory: !hasMemory,
      complete: continues && !isDecided,
      // One more state is pending if there was no memory for its successors.
      pending: unexpanded + pending.size + (hasMemory ? 0 : 1),
      findings,
      unproven: unchecked(space).unproven,
      bytes: known.bytes,
    }
  }

  /** Follows the events that are awake in a state. If `woken` is given, it follows just those. */
  private expand(state: Int32Array, index: number, sleeping: Events, woken: Events | undefined): void {
    const tried: number[] = []
    let count = 0
    let lastEvent = -1
    let successorSleepSet = 0

    this.space.successors(state, (next, event) => {
      count++
      if (sleeping.includes(event)) return
      if (woken !== undefined && !woken.includes(event)) return

      // The outcomes of a random choice belong to one event.
      if (event !== lastEvent) {
        if (lastEvent >= 0) tried.push(lastEvent)
        lastEvent = event
        const commuting = [...sleeping, ...tried].filter((other) => this.independence.commute(other, event, state))
        successorSleepSet = this.sets.number(commuting.toSorted((a, b) => a - b))
      }
      this.reach(next, index, successorSleepSet)
    })
    if (count === 0) this.ends++
  }

  /**
   * Records a state that was reached from `parent`, and queues it if it has events to expand. `sleeping` is the ID of
   * the set of events that sleep there on this path.
   */
  private reach(state: Int32Array, parent: number, sleeping: number): void {
    this.generated++
    // `add` returns the index of a new state, or the complement (`~`) of a known state's index, which is negative.
    const index = this.known.add(state)
    if (index >= 0) {
      this.parents.push(parent)
      this.sleepSetIds.push(sleeping)
      this.pending.push(state, index)
      this.tasks.push(sleeping, -1)
      return
    }

    // The state is known. An event that slept there before, but does not on this path, must be expanded after all.
    const slept = this.sets.value(this.sleepSetIds.at(~index))
    const sleeps = this.sets.value(sleeping)
    const woken = slept.filter((event) => !sleeps.includes(event))
    if (woken.length === 0) return

    const stillAsleep = this.sets.number(slept.filter((event) => sleeps.includes(event)))
    this.sleepSetIds.set(~index, stillAsleep)
    this.pending.push(state, ~index)
    this.tasks.push(stillAsleep, this.sets.number(woken))
  }
}
