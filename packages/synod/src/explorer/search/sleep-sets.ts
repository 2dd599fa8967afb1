import { checkOptions, oneOf, present, type Rules } from '../../core/index.ts'
import { Fingerprints } from '../fingerprints.ts'
import { Interner } from '../interner.ts'
import { Numbers } from '../numbers.ts'
import { withinMemory } from '../memory.ts'
import type { Independence, Space } from '../space.ts'
import { unchecked } from './liveness.ts'
import { pathTo } from './path.ts'
import { commonRules, searchAdvice } from './search-rules.ts'
import { Decided, describeFinding } from './decided.ts'
import { runToEnd, statesPerProgress } from './search-run.ts'
import type { Searching, SearchOptions, SearchReport } from './search-run.ts'
import { firstVisit, VisitStack } from './visit-stack.ts'

/** A sorted list of event IDs. */
type Events = readonly number[]

/** Stands for the previous event while a state's first one is being followed. Real event IDs are not negative. */
const noEvent = -1

/** Takes the place of the parent's index for an initial state. */
const noParent = -1

/** Why a search has stopped following events. A `limit` is `maxStates`, or the caller's request to stop. */
type Cutoff = 'memory' | 'limit'

/** Options for `searchWithSleepSets`. */
export type SleepOptions = Pick<SearchOptions, 'maxStates' | 'seed'> & { readonly stop?: 'violation' | 'never' }

const rules: Rules<SleepOptions> = { stop: oneOf('violation', 'never'), ...commonRules }

/**
 * A depth-first search that visits the same states as `search`, with fewer transitions. If two events _commute_, which
 * means that they lead to the same state in either order, it tries only one of the orders (sleep sets, Godefroid 1996).
 * Its counterexamples may not be the shortest.
 */
export function searchWithSleepSets(space: Space, options: SleepOptions = {}): SearchReport {
  return runToEnd(searchingWithSleepSets(space, options))
}

/** Like `searchWithSleepSets`, but yields its progress so that the caller can stop it. */
export function searchingWithSleepSets(space: Space, options: SleepOptions = {}): Searching {
  checkOptions('searchWithSleepSets', options, rules, searchAdvice)
  return new SleepSearch(space, options.seed).run(options.stop ?? 'violation', options.maxStates ?? Infinity)
}

/**
 * An event _sleeps_ in a state if the search need not try it there. Suppose that events a and b commute, and a was
 * tried first. Then a sleeps in the state after b, because "b, then a" leads to the same state as "a, then b".
 *
 * Which events sleep depends on the path to the state, and an event may be skipped only if it sleeps on every path. So
 * a later path can _wake_ events, and the state is then visited again. For a state with the events a, b and c:
 *
 *     path    sleeping on this path    the visit tries    asleep afterward
 *     1st     a, b                     c                  a, b
 *     2nd     b                        a (woken)          b
 *     3rd     b, c                     (no visit)         b
 */
class SleepSearch {
  private readonly space: Space
  private readonly independence: Independence
  /** Assigns an index to each state that was found. */
  private readonly known: Fingerprints
  /** For each state, the index of the state from which it was first reached. */
  private readonly parents = new Numbers()
  private readonly visits = new VisitStack()
  /** Stores each distinct set of events once. `idOf` gives a set's ID, and `sets.value` gives the set back. */
  private readonly sets = new Interner<Events>()
  /** For each state, the ID of the set of events that have slept there on every path so far. */
  private readonly sleepSetIds = new Numbers()
  /** For the report: how often a state was reached, whether it was new or not. */
  private generated = 0
  /** For the report: the number of states without a successor. */
  private ends = 0

  constructor(space: Space, seed: number | undefined) {
    this.space = space
    this.known = new Fingerprints(seed)
    this.independence = present(space.independence, 'sleep sets require a space that defines `independence`')
  }

  /**
   * Visits the states on the stack until none is left. A visit has two parts: it checks the state's properties, and it
   * _expands_ the state, by following its events and pushing the successors. The search can end early in two ways:
   *
   * - A state violates a property, and `stop` is `violation`. The loop ends at once (`foundStopState`).
   * - Memory runs out, `maxStates` is exceeded, or the caller stops the search. The states on the stack are then still
   *   checked, but no longer expanded (`cutoff`).
   */
  *run(stop: 'violation' | 'never', maxStates: number): Searching {
    const { space, known, visits, parents } = this
    // Collects the properties that some state has decided: an invariant by violating it, or a goal by reaching it.
    const decided = new Decided(space)
    const emptySetId = this.idOf([])

    // Push the initial states, in which no event sleeps. `withinMemory` returns false if memory ran out.
    const startsFit = withinMemory(() => space.starts((state) => this.reach(state, noParent, emptySetId)))
    let cutoff: Cutoff | undefined = startsFit ? undefined : 'memory'
    let foundStopState = false
    let unexpanded = 0

    for (let taken = 1; visits.size > 0 && !foundStopState; taken++) {
      // `pop` leaves the visit in the stack's own fields. A state is an array of `width` integers.
      visits.pop(space.width)
      const { state, index, sleepingId, wokenId } = visits
      const sleeping = this.sets.value(sleepingId)
      const isFirstVisit = wokenId === firstVisit

      // A state's properties need to be checked only once. `examine` returns true if the search is to end here.
      if (isFirstVisit) foundStopState = decided.examine(state, index, stop)
      if (known.size > maxStates) cutoff ??= 'limit'

      if (cutoff !== undefined) {
        if (isFirstVisit) unexpanded++
      } else if (!foundStopState) {
        const woken = isFirstVisit ? undefined : this.sets.value(wokenId)
        const successorsFit = withinMemory(() => this.expand(state, index, sleeping, woken))
        if (!successorsFit) cutoff = 'memory'
      }

      if (taken % statesPerProgress === 0) {
        const shouldContinue = yield { states: known.size, depth: 0 }
        if (shouldContinue === false) cutoff ??= 'limit'
      }
    }

    const findings = decided.decisions.map(({ property, stateIndex }) =>
      describeFinding(space, property, pathTo(space, stateIndex, parents, known)),
    )
    return {
      states: known.size,
      generated: this.generated,
      // A depth-first search has no levels to count.
      depth: 0,
      ends: this.ends,
      outOfMemory: cutoff === 'memory',
      complete: cutoff === undefined && !foundStopState,
      // If memory ran out, one more state is unfinished: the one that was being expanded, which has left the stack.
      pending: unexpanded + visits.size + (cutoff === 'memory' ? 1 : 0),
      findings,
      // This search does not check `eventually` properties, so it lists them all as unproven.
      unproven: unchecked(space).unproven,
      bytes: known.bytes,
    }
  }

  /** Follows the events that are awake in a state. If `woken` is given, it follows just those. */
  private expand(state: Int32Array, index: number, sleeping: Events, woken: Events | undefined): void {
    const tried: number[] = []
    let successorCount = 0
    let lastEvent = noEvent
    let successorSleepSetId = 0

    this.space.successors(state, (next, event) => {
      successorCount++
      if (sleeping.includes(event)) return
      if (woken !== undefined && !woken.includes(event)) return

      // An event with a random choice has several successors, which arrive one after the other. They all get the same
      // sleep set: the events that commute with this one, among those that sleep here or have been tried here already.
      if (event !== lastEvent) {
        if (lastEvent !== noEvent) tried.push(lastEvent)
        lastEvent = event
        const commuting = [...sleeping, ...tried].filter((other) => this.independence.commute(other, event, state))
        successorSleepSetId = this.idOf(commuting.toSorted((a, b) => a - b))
      }
      this.reach(next, index, successorSleepSetId)
    })
    if (successorCount === 0) this.ends++
  }

  /**
   * Records a state that was reached from `parent`, and queues it if it has events to expand. `sleepingId` is the ID of
   * the set of events that sleep there on this path.
   */
  private reach(state: Int32Array, parent: number, sleepingId: number): void {
    this.generated++
    // `add` returns the index of a new state, or the complement (`~`) of a known state's index, which is negative.
    const added = this.known.add(state)
    if (added < 0) {
      this.reachAgain(state, ~added, sleepingId)
      return
    }

    this.parents.push(parent)
    this.sleepSetIds.push(sleepingId)
    this.visits.push(state, added, sleepingId, firstVisit)
  }

  /** Queues a known state for another visit if an event that has slept there so far does not sleep on this path. */
  private reachAgain(state: Int32Array, index: number, sleepingId: number): void {
    const sleptBefore = this.sets.value(this.sleepSetIds.at(index))
    const sleepsNow = this.sets.value(sleepingId)
    const woken = sleptBefore.filter((event) => !sleepsNow.includes(event))
    if (woken.length === 0) return

    const stillAsleepId = this.idOf(sleptBefore.filter((event) => sleepsNow.includes(event)))
    this.sleepSetIds.set(index, stillAsleepId)
    this.visits.push(state, index, stillAsleepId, this.idOf(woken))
  }

  /** Returns the ID of a set of events, which is assigned on first use. */
  private idOf(events: Events): number {
    return this.sets.number(events)
  }
}
