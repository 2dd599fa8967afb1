import { assert, random, seeded } from '../../core/index.ts'
import type { Meter } from '../limits.ts'
import type { Model } from '../model.ts'
import { Deadlines } from './deadlines.ts'
import { classAt, noDeadline } from './problem.ts'
import type { Problem } from './problem.ts'
import { States } from './states.ts'
import { CallSet } from './call-set.ts'
import { UnplacedCalls } from './unplaced-calls.ts'
import { Visited } from './visited.ts'

/** The result of a search. `paused` means that it has used up its steps, and can be resumed. */
export type SearchResult = 'linearizable' | 'not-linearizable' | 'paused'

/** Called with each partial linearization that cannot be extended. The search reuses the array. */
export type OnStuck = (order: Int32Array) => void

/** What `tryCall` returns for a call whose result does not fit the state. The ID of a real state is never negative. */
const doesNotFit = -1

/** How a call was placed. Backtracking tries alternatives to a `byChoice` call, but none to a `byForce` one. */
const byChoice = 0
const byForce = 1

/**
 * Searches for a linearization of one partition's calls: Wing and Gong's backtracking search (1993), with Lowe's
 * memoization (2017).
 *
 * The search builds the order by _placing_ one call after the other. A call can come next if its result fits the
 * model's current state, and if no unplaced call had already returned when it was invoked. The search succeeds once all
 * _completed_ calls are placed. Calls with an _unknown_ outcome may be placed or left out.
 *
 * For example, a register holds 0, `write 1` and `write 2` overlap, and a later read returns 1. The search places
 * `write 1` and then `write 2`, after which the read does not fit. It backtracks, places the writes in the other order,
 * and can then place the read.
 *
 * Everything is an integer, for speed:
 *
 * - Calls are numbered, the completed ones first. With 5 completed and 2 unknown calls, the unknown ones are 5 and 6.
 *   Sets and arrays that hold only unknown calls count from 0, so their index is `call - completedCount`.
 * - Each state of the model has an ID, which `states` assigns.
 * - Times are _ranks_: positions in the order of all invocations and returns.
 *
 * The search is a loop instead of a recursion, so that it can pause. `depth` is the number of placed calls, and the
 * search looks for the next one in three phases:
 *
 * 1. `pure`: Places every pure call (one that changes no state, such as a read) that fits. This rules nothing out, so
 *    no alternative is tried. (`passesDeadline` has the one exception, which a normal check never meets.)
 * 2. `completed`: Tries each of the other completed calls.
 * 3. `unknown`: Tries each unknown call that would make a difference.
 *
 * After a call is placed in phase 2 or 3, phase 1 begins again. When phase 3 has no call left, the search backtracks.
 */
export class Search<Operation, Result, State> {
  readonly problem: Problem<Operation, Result>
  readonly states: States<Operation, Result, State>
  /**
   * The completed call with the latest return that the search has reached, or -1 at first. If the search fails, no
   * order gets past that return, so this is the call to blame.
   */
  blockedBy = -1
  private readonly model: Model<Operation, Result, State>
  /** Counts the steps and the memory, and throws `LimitReached` if they exceed the check's limits. */
  private readonly meter: Meter
  /** The _configurations_ that were already explored. Each is a model state with the set of placed calls. */
  private readonly visited: Visited
  private readonly onStuck: OnStuck | undefined
  /**
   * The invocations and returns of the unplaced completed calls, in rank order. Node `call` is the call's invocation,
   * and node `call + completedCount` is its return. The calls before the first return are those that can come next.
   */
  private readonly unplaced: UnplacedCalls
  private readonly placedCompleted: CallSet
  private readonly placedUnknown: CallSet
  /**
   * Undefined in a normal check. After a violation, `explain` finds out which calls matter, by repeating the search
   * with some completed calls made optional. Such a call becomes an unknown one with a _deadline_: it must take effect
   * before its return, or not at all. It has _expired_ once a call that was invoked after that return is placed.
   */
  private readonly deadlines: Deadlines | undefined
  /** A random number for each completed call. */
  private readonly zobrist: Int32Array
  /**
   * The hash of `placedCompleted`: the XOR of its calls' random numbers, which is cheap to update (Zobrist hashing).
   */
  private hash = 0
  /** The ID of the model's state after the placed calls. */
  private state: number
  /** For each depth, the call that was placed there. */
  private readonly order: Int32Array
  /** For each depth, the state before that call. */
  private readonly statesBefore: Int32Array
  /** For each depth, whether the call was placed `byChoice` or `byForce`. */
  private readonly placement: Uint8Array
  private depth = 0
  private phase: 'pure' | 'completed' | 'unknown' = 'pure'
  /** A node of `unplaced` or, in the `unknown` phase, the next unknown call to try. */
  private cursor: number

  constructor(
    problem: Problem<Operation, Result>,
    model: Model<Operation, Result, State>,
    meter: Meter,
    initial: State = model.initial,
    onStuck?: OnStuck,
  ) {
    const { calls, completedCount } = problem
    this.problem = problem
    this.model = model
    this.meter = meter
    this.onStuck = onStuck

    // An estimate of the bytes that the arrays below take for each call.
    meter.take(48 * calls.length)
    this.states = new States(model, problem, meter)
    this.state = this.states.intern(initial)

    this.placedCompleted = new CallSet(completedCount)
    this.placedUnknown = new CallSet(calls.length - completedCount)
    const hasDeadlines = problem.deadline.some((rank) => rank < noDeadline)
    this.deadlines = hasDeadlines ? new Deadlines(problem, this.placedUnknown) : undefined
    this.visited = new Visited(this.placedCompleted.words.length, this.placedUnknown.words.length, meter)

    // The seed is arbitrary. It only has to be the same in every run.
    const seed = seeded(completedCount)
    this.zobrist = Int32Array.from({ length: completedCount }, () => Math.floor(random(seed) * 0x1_0000_0000))
    this.order = new Int32Array(calls.length)
    this.statesBefore = new Int32Array(calls.length)
    this.placement = new Uint8Array(calls.length)

    this.unplaced = new UnplacedCalls(problem)
    this.cursor = this.unplaced.first
  }

  /** The placed calls in their order: a linearization, once one was found. */
  get linearization(): Int32Array {
    return this.order.subarray(0, this.depth)
  }

  /** Searches for about `steps` steps. After it throws `LimitReached`, the search cannot be resumed. */
  run(steps: number): SearchResult {
    const until = this.meter.steps + steps
    while (this.meter.steps < until) {
      let canGoOn = true
      switch (this.phase) {
        case 'pure':
          // The cursor stops at the first return, so it reaches the end only if every completed call is placed.
          if (this.cursor === this.unplaced.end) return 'linearizable'
          canGoOn = this.stepPure()
          break
        case 'completed':
          this.stepCompleted()
          break
        case 'unknown':
          canGoOn = this.stepUnknown()
          break
      }
      if (canGoOn) continue

      // This is a dead end. The search has failed if no earlier choice has an alternative left.
      const hasAlternative = this.backtrack()
      if (!hasAlternative) return 'not-linearizable'
    }
    return 'paused'
  }

  /**
   * One step of the `pure` phase: places the call at the cursor if it is pure and fits, and moves on. Returns false if
   * the search must backtrack.
   */
  private stepPure(): boolean {
    const call = this.cursor
    const isReturn = call >= this.problem.completedCount
    if (isReturn) return this.endPurePhase(call - this.problem.completedCount)

    if (this.isPure(call) && this.isClientReady(call) && !this.passesDeadline(call)) {
      const nextState = this.tryCall(call)
      if (nextState !== doesNotFit) {
        assert(nextState === this.state, 'model: a pure operation must not change the state')
        this.place(call, nextState, byForce)
      }
    }

    // A call that was just placed has left the list, but still links to the node after it.
    this.cursor = this.unplaced.after(call)
    return true
  }

  /**
   * The cursor has reached the first return in the list, that of the call `returning`. Returns false if the search must
   * backtrack, because that call can never be placed, or because this configuration was already explored.
   */
  private endPurePhase(returning: number): boolean {
    if (this.returnRankOf(returning) > this.returnRankOf(this.blockedBy)) this.blockedBy = returning

    this.phase = 'completed'
    this.cursor = this.unplaced.first
    if (this.canNeverFit(returning)) return false

    // `add` returns false if the configuration was there already.
    return this.visited.add(this.placedCompleted, this.hash, this.relevantUnknown(), this.state)
  }

  /** Returns the rank of a completed call's return, or -1 for the initial `blockedBy` of -1. */
  private returnRankOf(call: number): number {
    return call < 0 ? -1 : (this.problem.returnedRank[call] ?? -1)
  }

  /** One step of the `completed` phase: tries to place the completed call at the cursor. */
  private stepCompleted(): void {
    const call = this.cursor
    // The list has reached a return, so no further completed call can come next.
    if (call >= this.problem.completedCount) {
      this.phase = 'unknown'
      this.cursor = this.problem.completedCount
      return
    }

    // Without deadlines, the `pure` phase has already tried every pure call. With deadlines, it may have left some to
    // this phase, so all calls are tried here.
    const hasDeadlines = this.deadlines !== undefined
    const isCandidate = (hasDeadlines || !this.isPure(call)) && this.isClientReady(call)
    const nextState = isCandidate ? this.tryCall(call) : doesNotFit
    if (nextState === doesNotFit) this.cursor = this.unplaced.after(call)
    else this.descend(call, nextState)
  }

  /** One step of the `unknown` phase: tries to place the call at the cursor. Returns false if there are no more. */
  private stepUnknown(): boolean {
    const call = this.cursor
    const { calls, completedCount, invokedRank, twin } = this.problem
    // Unknown calls are numbered in order of invocation. If this one was invoked too late, so were all further ones.
    if (call === calls.length || this.at(invokedRank, call) > this.unplaced.firstReturnRank()) return false

    const unknownIndex = call - completedCount
    const isExpired = this.deadlines?.isExpired(unknownIndex, this.depth) === true
    const isAvailable = !isExpired && !this.placedUnknown.has(unknownIndex)

    // Identical unknown calls are interchangeable, so only one order of them is tried: a call waits until its "twin",
    // an identical earlier call, is placed. A call without a twin has -1.
    const earlierTwin = this.at(twin, call)
    const waitsForTwin = earlierTwin >= 0 && !this.placedUnknown.has(earlierTwin - completedCount)

    const isCandidate = isAvailable && !waitsForTwin && this.isClientReady(call)
    const nextState = isCandidate ? this.tryCall(call) : doesNotFit

    // An unknown call may be left out, so placing it is pointless unless it fits and changes the state.
    if (nextState === doesNotFit || nextState === this.state || this.overwritesLastCall(call, nextState)) this.cursor++
    else this.descend(call, nextState)
    return true
  }

  /**
   * Whether `call` would erase the effect of an unknown call that was placed just before it. For example, `write 2`
   * leads to the same state with or without a `write 1` before it. The search also tries `write 2` alone, which is at
   * least as good, so it can skip the pair.
   */
  private overwritesLastCall(call: number, nextState: number): boolean {
    const lastCall = this.order[this.depth - 1]
    if (this.depth === 0 || lastCall === undefined || lastCall < this.problem.completedCount) return false

    // The last call is an unknown one. Try `call` in the state from before it.
    const classOf = this.at(this.problem.classOf, call)
    return this.states.next(this.at(this.statesBefore, this.depth - 1), classOf) === nextState
  }

  /**
   * Returns the ID of the state after a call, or `doesNotFit`. Calls with the same operation and result form a class,
   * and `states` works with those classes.
   */
  private tryCall(call: number): number {
    this.meter.step()
    return this.states.next(this.state, this.at(this.problem.classOf, call))
  }

  /** Places a call as a choice that backtracking can revise, and starts the next depth. */
  private descend(call: number, nextState: number): void {
    this.place(call, nextState, byChoice)
    this.phase = 'pure'
    this.cursor = this.unplaced.first
  }

  /** Backtracks to the last call that has an alternative. Returns false if there is none. */
  private backtrack(): boolean {
    this.onStuck?.(this.linearization)
    while (this.depth > 0) {
      const call = this.undo()
      if (this.placement[this.depth] === byForce) continue

      // Resume the phase that had placed this call, at the call after it.
      const isCompleted = call < this.problem.completedCount
      this.phase = isCompleted ? 'completed' : 'unknown'
      this.cursor = isCompleted ? this.unplaced.after(call) : call + 1
      return true
    }
    return false
  }

  /** Appends a call to the order. */
  private place(call: number, nextState: number, placement: typeof byChoice | typeof byForce): void {
    const { completedCount } = this.problem
    this.order[this.depth] = call
    this.statesBefore[this.depth] = this.state
    this.placement[this.depth] = placement
    this.depth++
    this.deadlines?.notePlaced(call, this.depth)
    this.state = nextState

    if (call >= completedCount) {
      this.placedUnknown.add(call - completedCount)
      return
    }
    this.placedCompleted.add(call)
    this.hash ^= this.at(this.zobrist, call)
    this.unplaced.remove(call)
  }

  /** Takes back the last placed call, and returns it. */
  private undo(): number {
    const { completedCount } = this.problem
    this.depth--
    const call = this.at(this.order, this.depth)
    this.state = this.at(this.statesBefore, this.depth)

    if (call >= completedCount) {
      this.placedUnknown.delete(call - completedCount)
      return call
    }
    this.placedCompleted.delete(call)
    this.hash ^= this.at(this.zobrist, call)
    this.unplaced.restore(call)
    return call
  }

  /**
   * Returns the placed unknown calls that matter for telling configurations apart. An expired call does not, because it
   * is unavailable whether it was placed or not.
   */
  private relevantUnknown(): CallSet {
    return this.deadlines?.placedAndUnexpired(this.depth) ?? this.placedUnknown
  }

  /**
   * Whether placing this call would make an unplaced unknown call miss its deadline. Even a pure call then rules
   * something out, so it is left to the `completed` phase, which also tries alternatives. For example, a write with the
   * deadline 5 can no longer be placed after a read that was invoked at rank 7.
   */
  private passesDeadline(call: number): boolean {
    return this.deadlines?.wouldPassAny(call, this.depth) === true
  }

  /** Whether the call fits neither this state nor, according to the model's `isPast`, any later one. */
  private canNeverFit(call: number): boolean {
    if (this.model.isPast === undefined) return false
    const classOf = this.at(this.problem.classOf, call)
    const { result } = classAt(this.problem, classOf)
    if (result === undefined || this.states.next(this.state, classOf) !== doesNotFit) return false
    return this.model.isPast(this.states.value(this.state), result)
  }

  private isPure(call: number): boolean {
    return classAt(this.problem, this.at(this.problem.classOf, call)).pure
  }

  /**
   * A client may invoke a call at the very instant at which its previous call returns. The two then look concurrent by
   * their ranks, but must stay in order. Returns false while such a previous call is unplaced.
   */
  private isClientReady(call: number): boolean {
    const previous = this.at(this.problem.previous, call)
    return previous < 0 || this.placedCompleted.has(previous)
  }

  /** `array[i]`, with a bounds check. */
  private at(array: Int32Array, i: number): number {
    const value = array[i]
    assert(value !== undefined, 'the index must be within bounds')
    return value
  }
}
