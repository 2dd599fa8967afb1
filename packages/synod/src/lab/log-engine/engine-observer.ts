import { isPlainObject, overlay, type NodeId, type TakesSnapshots } from '../../core/index.ts'
import type { EngineEnvironment } from '../../member/index.ts'

// A member runs a log engine, such as Raft, which saves its state as records in the member's journal. A record is
// "persisted" when the engine hands it to the journal, and "durable" only later, when the journal has synced it.
//
// The simulator's invariants need to know an engine's durable state. `countingDurable` counts the durable records, and
// `EngineObserver` builds that state from them. For example, an engine has persisted five records, of which three are
// durable. Reading `durable` then applies those three to the durable state, and leaves two in `pending`.

/** The environment that a member gives its engine. */
export type MemberEnvironment<Message, Durable> = EngineEnvironment<Message, Durable> & TakesSnapshots

/**
 * Makes it possible to count how many of an engine's records are durable. Returns the environment to give to the engine
 * in place of `env`, and the function that counts.
 *
 * The member's journal counts the records that were `appended` and those that are `durable`, but its counts include the
 * member's own records. So the new environment notes where in the journal each of the engine's records went.
 */
export function countingDurable<Message, Durable>(
  env: MemberEnvironment<Message, Durable>,
  journal: () => { readonly appended: number; readonly durable: number },
): [env: MemberEnvironment<Message, Durable>, durableCount: () => number] {
  /** The journal positions of the engine's records that are not counted yet, oldest first. Positions begin at 1. */
  const uncounted: number[] = []
  let count = 0

  const persist = (record: Durable): void => {
    env.persist(record)
    uncounted.push(journal().appended)
  }

  const durableCount = (): number => {
    // Records become durable in order, so only the oldest uncounted one needs to be looked at.
    while (uncounted[0] !== undefined && uncounted[0] <= journal().durable) {
      uncounted.shift()
      count++
    }
    return count
  }

  // `overlay` returns an object that behaves like `env`, except for the given method.
  return [overlay(env, { persist }), durableCount]
}

/**
 * Follows one member's log engine across restarts, and offers two states: the one in memory, and the one that a power
 * failure would leave. To build the second, it queues each record that the engine persists, and applies the record to
 * `durableState` once it is durable.
 *
 * Each engine has a subclass. Whenever the member starts, the subclass gives the new engine an environment from
 * `recording`, and calls `started`. An "incarnation" is one process of the member, from a start to the next crash.
 */
export abstract class EngineObserver<State, Durable> {
  readonly id: NodeId
  /** The running engine's state, in memory. */
  state: State
  /** The number of starts so far. */
  incarnation = 0
  /** The number of records persisted, in all incarnations. */
  persisted = 0
  /** Increases whenever the durable state changes, so that a subclass can tell cheaply whether it has. */
  protected diskChanges = 0
  /** The durable state as of the last call of `applyDurable`. */
  private durableState: State
  /** The records of this incarnation that have not been applied to `durableState`. */
  private pending: Durable[] = []
  /** The number of records of this incarnation that have been applied to `durableState`. */
  private applied = 0
  /** Returns how many records of this incarnation are durable. */
  private durableCount: () => number = () => 0
  /** The last argument of `recording`, and its result. */
  private lastWrapped: { readonly env: object; readonly view: object } | undefined

  constructor(id: NodeId, initialState: () => State) {
    this.id = id
    this.state = initialState()
    this.durableState = initialState()
  }

  /** The view of this member that invariants receive. The observer serves as that view itself. */
  get node(): this {
    return this
  }

  /** The state that a power failure would leave now. */
  get durable(): State {
    this.applyDurable()
    return this.durableState
  }

  /** Applies a record to the durable state, as a recovery would. */
  protected abstract restore(disk: State, record: Durable): void

  /** Whether a power failure would lose no record. */
  protected get allDurable(): boolean {
    return this.durableCount() >= this.applied + this.pending.length
  }

  /** Brings `durableState` up to date with the records that have become durable. */
  protected applyDurable(): void {
    const newlyDurable = Math.min(this.durableCount() - this.applied, this.pending.length)
    if (newlyDurable <= 0) return

    for (const record of this.pending.splice(0, newlyDurable)) this.restore(this.durableState, record)
    this.applied += newlyDurable
    this.diskChanges += newlyDurable
  }

  /** Wraps an engine's environment, so that each record that the engine persists is also added to `pending`. */
  protected recording<Message>(env: MemberEnvironment<Message, Durable>): MemberEnvironment<Message, Durable> {
    // A contest passes the same environment at each of its many starts, and wrapping it costs more than a start.
    if (this.lastWrapped?.env === env) return this.lastWrapped.view as MemberEnvironment<Message, Durable>

    const persist = (record: Durable): void => {
      this.pending.push(record)
      this.persisted++
      env.persist(record)
    }
    // A copy of a frozen plain object behaves like a view of it, and saves the contests a sixth of their time.
    const view = isPlainObject(env) && Object.isFrozen(env) ? { ...env, persist } : overlay(env, { persist })
    this.lastWrapped = { env, view }
    return view
  }

  /**
   * Begins an incarnation, after its engine has read the journal and just before it starts. `state` is the engine's own
   * state. `disk` is a separate copy of what it has read, all of which is durable by now. `durableCount` comes from
   * `countingDurable`.
   */
  protected started(state: State, disk: State, durableCount: () => number): void {
    this.state = state
    this.durableState = disk
    this.diskChanges++
    this.incarnation++
    this.pending = []
    this.applied = 0
    this.durableCount = durableCount
  }
}
