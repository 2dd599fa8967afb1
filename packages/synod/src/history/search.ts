import { assert, random, seeded } from '../core/index.ts'
import type { Meter } from './limits.ts'
import type { Model } from './model.ts'
import { classAt, noDeadline } from './problem.ts'
import type { Problem } from './problem.ts'
import { States } from './states.ts'
import { CallSet, Visited } from './visited.ts'

/** The result of a search. `paused` means that it has used up its steps, and can be resumed. */
export type Found = 'linearizable' | 'not-linearizable' | 'paused'

/** Called with each partial linearization that cannot be extended. The search reuses the array. */
export type OnStuck = (order: Int32Array) => void

/**
 * Searches for a linearization of one partition's calls: Wing and Gong's backtracking search (1993), with Lowe's
 * memoization (2017). It builds the order by _placing_ one call after the other. The next call is chosen among those
 * that were invoked before the earliest return of an unplaced call, and must fit the model's current state.
 *
 * Calls are numbered as in `Problem`: those below `known` have completed, and the others have an unknown outcome. The
 * search is a loop instead of a recursion, so that it can pause. At each depth, `phase` goes through the pure calls
 * (which change no state), the other completed calls, and then the unknown calls.
 *
 * A _rank_ is an event's position in the order of all invocations and returns. An unknown call may have a _deadline_:
 * the rank after which it can no longer take effect. A _configuration_ is a model state with the set of placed calls.
 *
 * Three rules prune the search:
 *
 * - A pure call that fits is placed immediately, and no alternative is tried. It changes no state, so it rules out
 *   nothing, unless placing it passes another call's deadline.
 * - An unknown call is placed only if it changes the state, its twin (an identical earlier call) is already placed, and
 *   the next unknown call does not overwrite its effect.
 * - Unknown calls are tried only after all completed calls.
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
  private readonly meter: Meter
  private readonly visited: Visited
  private readonly onStuck: OnStuck | undefined
  /**
   * A circular linked list of the unplaced events in rank order. Node `call` is an invocation, and `call + known` its
   * return.
   */
  private readonly next: Int32Array
  private readonly before: Int32Array
  /** The list's sentinel node. */
  private readonly head: number
  /** The completed calls that are placed, and the unknown ones, the latter numbered from 0. */
  private readonly placed: CallSet
  private readonly placedUnknown: CallSet
  /** `placedUnknown` without the calls whose deadline has passed. Undefined if no call has a deadline. */
  private readonly unexpiredUnknown: CallSet | undefined
  /** For each depth, the highest invocation rank of a placed call. A deadline before that rank has passed. */
  private readonly latestInvocation: Int32Array
  /** A random number for each completed call. `hash` is the XOR of those of the placed calls (Zobrist hashing). */
  private readonly zobrist: Int32Array
  private hash = 0
  /** The ID of the model's state after the placed calls. */
  private state: number
  /** For each depth: the placed call, the state before it, and 1 if it has no alternative to try. */
  private readonly order: Int32Array
  private readonly statesBefore: Int32Array
  private readonly forced: Uint8Array
  private depth = 0
  private phase: 'pure' | 'answered' | 'unknown' = 'pure'
  /** A node in the list or, in the `unknown` phase, the next unknown call to try. */
  private cursor: number

  constructor(
    problem: Problem<Operation, Result>,
    model: Model<Operation, Result, State>,
    meter: Meter,
    initial: State = model.initial,
    onStuck?: OnStuck,
  ) {
    const { calls, known } = problem
    this.problem = problem
    this.model = model
    this.meter = meter
    this.onStuck = onStuck

    // An estimate of the bytes that the arrays below take for each call.
    meter.take(48 * calls.length)
    this.states = new States(model, problem, meter)
    this.state = this.states.intern(initial)

    this.placed = new CallSet(known)
    this.placedUnknown = new CallSet(calls.length - known)
    this.unexpiredUnknown = problem.deadline.some((rank) => rank < noDeadline)
      ? new CallSet(calls.length - known)
      : undefined
    this.latestInvocation = new Int32Array(calls.length + 1).fill(-1)
    this.visited = new Visited(this.placed.words.length, this.placedUnknown.words.length, meter)

    const seed = seeded(known)
    this.zobrist = Int32Array.from({ length: known }, () => Math.floor(random(seed) * 0x1_0000_0000))
    this.order = new Int32Array(calls.length)
    this.statesBefore = new Int32Array(calls.length)
    this.forced = new Uint8Array(calls.length)

    this.head = 2 * known
    const { next, before } = ringOf(problem)
    this.next = next
    this.before = before
    this.cursor = next[this.head] ?? this.head
  }

  /** The placed calls in their order: a linearization, once one was found. */
  get linearization(): Int32Array {
    return this.order.subarray(0, this.depth)
  }

  /** Searches for about `steps` steps. After it throws `LimitReached`, the search cannot be resumed. */
  run(steps: number): Found {
    const until = this.meter.steps + steps
    while (this.meter.steps < until) {
      switch (this.phase) {
        case 'pure':
          // An empty list means that every completed call is placed.
          if (this.cursor === this.head) return 'linearizable'
          if (!this.placePure() && !this.backtrack()) return 'not-linearizable'
          break
        case 'answered':
          this.tryCompleted()
          break
        case 'unknown':
          if (!this.tryUnknown() && !this.backtrack()) return 'not-linearizable'
          break
      }
    }
    return 'paused'
  }

  /**
   * One step of the `pure` phase: places the call at the cursor if it is pure and fits, and moves on. The phase ends at
   * the first return. Returns false if the configuration is then a dead end, or was already visited.
   */
  private placePure(): boolean {
    const call = this.cursor
    const { known, returnedRank } = this.problem
    const isReturn = call >= known
    if (isReturn) {
      const returning = call - known
      const rank = (returned: number): number => (returned < 0 ? -1 : (returnedRank[returned] ?? -1))
      if (rank(returning) > rank(this.blockedBy)) this.blockedBy = returning

      this.phase = 'answered'
      this.cursor = this.at(this.next, this.head)
      if (this.isTooLate(returning)) return false
      return this.visited.add(this.placed, this.hash, this.relevantUnknown(), this.state)
    }

    if (this.isPure(call) && this.isReady(call) && !this.passesDeadline(call)) {
      const after = this.tryCall(call)
      if (after >= 0) {
        assert(after === this.state, 'model: a pure operation must not change the state')
        // The 1 marks the placement as forced, so backtracking tries no alternative to it.
        this.place(call, after, 1)
        this.cursor = this.at(this.next, call)
        return true
      }
    }

    this.cursor = this.at(this.next, call)
    return true
  }

  /** One step of the `answered` phase: tries to place the completed call at the cursor. */
  private tryCompleted(): void {
    const call = this.cursor
    // The list has reached a return, so no further completed call can come next.
    if (call >= this.problem.known) {
      this.phase = 'unknown'
      this.cursor = this.problem.known
      return
    }

    // The `pure` phase has already placed every pure call that fits, unless it skipped one because of a deadline.
    const isCandidate = (this.unexpiredUnknown !== undefined || !this.isPure(call)) && this.isReady(call)
    const after = isCandidate ? this.tryCall(call) : -1
    if (after < 0) this.cursor = this.at(this.next, call)
    else this.descend(call, after)
  }

  /** One step of the `unknown` phase: tries to place the call at the cursor. Returns false if there are no more. */
  private tryUnknown(): boolean {
    const call = this.cursor
    const { calls, known, invokedRank, deadline, twin } = this.problem
    if (call === calls.length || this.at(invokedRank, call) > this.firstReturn()) return false

    const earlierTwin = this.at(twin, call)
    const isOpen =
      !this.placedUnknown.has(call - known) &&
      this.at(deadline, call - known) >= this.at(this.latestInvocation, this.depth)
    const isUseful = isOpen && (earlierTwin < 0 || this.placedUnknown.has(earlierTwin - known))
    const after = isUseful && this.isReady(call) ? this.tryCall(call) : -1
    if (after < 0 || after === this.state || this.isOverwritten(call, after)) this.cursor++
    else this.descend(call, after)
    return true
  }

  /** Whether the last placed call is an unknown one without which this call would lead to the same state, `after`. */
  private isOverwritten(call: number, after: number): boolean {
    const last = this.order[this.depth - 1]
    if (this.depth === 0 || last === undefined || last < this.problem.known) return false
    const classOf = this.at(this.problem.classOf, call)
    return this.states.next(this.at(this.statesBefore, this.depth - 1), classOf) === after
  }

  /** Returns the state after a call, or -1 if the call does not fit the current state. */
  private tryCall(call: number): number {
    this.meter.step()
    return this.states.next(this.state, this.at(this.problem.classOf, call))
  }

  /** Places a call as a choice that backtracking can revise, and starts the next depth. */
  private descend(call: number, after: number): void {
    this.place(call, after, 0)
    this.phase = 'pure'
    this.cursor = this.at(this.next, this.head)
  }

  /** Backtracks to the last call that has an alternative. Returns false if there is none. */
  private backtrack(): boolean {
    this.onStuck?.(this.linearization)
    while (this.depth > 0) {
      const call = this.undo()
      if (this.forced[this.depth] === 1) continue
      const isKnown = call < this.problem.known
      this.phase = isKnown ? 'answered' : 'unknown'
      this.cursor = isKnown ? this.at(this.next, call) : call + 1
      return true
    }
    return false
  }

  private place(call: number, after: number, forced: 0 | 1): void {
    const { known } = this.problem
    this.order[this.depth] = call
    this.statesBefore[this.depth] = this.state
    this.forced[this.depth] = forced
    this.depth++
    this.latestInvocation[this.depth] = Math.max(
      this.at(this.latestInvocation, this.depth - 1),
      this.at(this.problem.invokedRank, call),
    )
    this.state = after

    if (call >= known) {
      this.placedUnknown.add(call - known)
      return
    }
    this.placed.add(call)
    this.hash ^= this.at(this.zobrist, call)
    this.remove(call + known)
    this.remove(call)
  }

  /** Takes back the last placed call, and returns it. */
  private undo(): number {
    const { known } = this.problem
    this.depth--
    const call = this.at(this.order, this.depth)
    this.state = this.at(this.statesBefore, this.depth)

    if (call >= known) {
      this.placedUnknown.delete(call - known)
      return call
    }
    this.placed.delete(call)
    this.hash ^= this.at(this.zobrist, call)
    this.restore(call)
    this.restore(call + known)
    return call
  }

  /** Knuth's dancing links: a removed node remembers its place. */
  private remove(node: number): void {
    const next = this.at(this.next, node)
    const before = this.at(this.before, node)
    this.next[before] = next
    this.before[next] = before
  }

  private restore(node: number): void {
    this.next[this.at(this.before, node)] = node
    this.before[this.at(this.next, node)] = node
  }

  /** The rank of the first return in the list: a call that was invoked later cannot come next. */
  private firstReturn(): number {
    let node = this.at(this.next, this.head)
    while (node < this.problem.known) node = this.at(this.next, node)
    return this.at(this.problem.returnedRank, node - this.problem.known)
  }

  /** Returns the placed unknown calls that still matter for telling configurations apart. */
  private relevantUnknown(): CallSet {
    const { unexpiredUnknown } = this
    if (unexpiredUnknown === undefined) return this.placedUnknown
    const { deadline } = this.problem
    const latestInvocation = this.at(this.latestInvocation, this.depth)
    for (const [i, rank] of deadline.entries()) {
      if (this.placedUnknown.has(i) && rank >= latestInvocation) unexpiredUnknown.add(i)
      else unexpiredUnknown.delete(i)
    }
    return unexpiredUnknown
  }

  /** Whether an open call of unknown outcome can be placed before this one, but not after it. */
  private passesDeadline(call: number): boolean {
    if (this.unexpiredUnknown === undefined) return false
    const latestInvocation = this.at(this.latestInvocation, this.depth)
    const invoked = this.at(this.problem.invokedRank, call)
    return this.problem.deadline.some(
      (rank, i) => rank >= latestInvocation && rank < invoked && !this.placedUnknown.has(i),
    )
  }

  /** Whether the call fits neither this state nor, according to the model's `isPast`, any later one. */
  private isTooLate(call: number): boolean {
    if (this.model.isPast === undefined) return false
    const classOf = this.at(this.problem.classOf, call)
    const { result } = classAt(this.problem, classOf)
    if (result === undefined || this.states.next(this.state, classOf) >= 0) return false
    return this.model.isPast(this.states.value(this.state), result)
  }

  private isPure(call: number): boolean {
    return classAt(this.problem, this.at(this.problem.classOf, call)).pure
  }

  /** Whether the same client's call that must precede this one, if any, is placed. */
  private isReady(call: number): boolean {
    const previous = this.at(this.problem.previous, call)
    return previous < 0 || this.placed.has(previous)
  }

  private at(array: Int32Array, i: number): number {
    const value = array[i]
    assert(value !== undefined, 'the index must be within bounds')
    return value
  }
}

/** Links the invocations and returns of the completed calls into a circular list, in rank order. */
function ringOf({ known, invokedRank, returnedRank }: Problem<unknown, unknown>): {
  next: Int32Array
  before: Int32Array
} {
  const head = 2 * known
  const rank = (node: number): number => (node < known ? invokedRank[node] : returnedRank[node - known]) ?? 0
  const nodes = Array.from({ length: head }, (_, node) => node).toSorted((a, b) => rank(a) - rank(b))

  const next = new Int32Array(head + 1)
  const before = new Int32Array(head + 1)
  for (const [i, node] of nodes.entries()) {
    next[node] = nodes[i + 1] ?? head
    before[node] = nodes[i - 1] ?? head
  }
  next[head] = nodes[0] ?? head
  before[head] = nodes.at(-1) ?? head
  return { next, before }
}
