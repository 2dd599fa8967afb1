import { overlay, type NodeId, type TakesSnapshots } from '../../core/index.ts'
import type { EngineEnvironment } from '../../member/index.ts'

/** The environment that a member gives its engine. */
export type MemberEnvironment<Message, Durable> = EngineEnvironment<Message, Durable> & TakesSnapshots

/**
 * Wraps an engine's environment, and returns it with a function that counts how many of the engine's records are
 * durable. The journal's counts cannot be used directly, because the journal also holds the member's own records.
 */
export function countingDurable<Message, Durable>(
  env: MemberEnvironment<Message, Durable>,
  journal: () => { readonly appended: number; readonly durable: number },
): [env: MemberEnvironment<Message, Durable>, durableCount: () => number] {
  /** For each of the engine's records that is not yet durable, the journal's record count after it was appended. */
  const positions: number[] = []
  let count = 0

  const persist = (record: Durable): void => {
    env.persist(record)
    positions.push(journal().appended)
  }

  const durableCount = (): number => {
    // The journal becomes durable in order, so count the oldest records that it has passed. Infinity stands for none.
    while ((positions[0] ?? Infinity) <= journal().durable) {
      positions.shift()
      count++
    }
    return count
  }

  return [overlay(env, { persist }), durableCount]
}

/**
 * Tracks one member's engine across restarts, for the simulator's invariants and coverage goals. Each engine has a
 * subclass. Besides the live state, it maintains the state that a recovery would produce, by applying each record once
 * it is synced. An "incarnation" is one process of the member, from a start to the next crash.
 */
export abstract class EngineObserver<State, Durable> {
  readonly id: NodeId
  /** The running engine's state, in memory. */
  state: State
  /** The number of starts so far. */
  incarnation = 0
  /** The number of records persisted, in all incarnations. */
  persisted = 0
  /** Increases whenever the durable state changes. */
  protected diskChanges = 0
  /** The durable state as of the last call of `applyDurable`. */
  private disk: State
  /** The records of this incarnation that have not been applied to `disk`. */
  private pending: Durable[] = []
  /** The number of records of this incarnation that have been applied to `disk`. */
  private applied = 0
  /** Returns how many records of this incarnation are durable. */
  private durableCount: () => number = () => 0

  constructor(id: NodeId, initialState: () => State) {
    this.id = id
    this.state = initialState()
    this.disk = initialState()
  }

  /** The object that invariants receive as a node, which is the observer itself. */
  get node(): this {
    return this
  }

  /** The state that a power failure would leave now. */
  get durable(): State {
    this.applyDurable()
    return this.disk
  }

  /** Applies a record to the durable state, as a recovery would. */
  protected abstract restore(disk: State, record: Durable): void

  /** Whether a power failure would lose no record. */
  protected get allDurable(): boolean {
    return this.durableCount() >= this.applied + this.pending.length
  }

  /** Brings `disk` up to date with the records that have become durable. */
  protected applyDurable(): void {
    const newlyDurable = Math.min(this.durableCount() - this.applied, this.pending.length)
    if (newlyDurable <= 0) return

    for (const record of this.pending.splice(0, newlyDurable)) this.restore(this.disk, record)
    this.applied += newlyDurable
    this.diskChanges += newlyDurable
  }

  /** Wraps an engine's environment so that its records are tracked. */
  protected recording<Message>(env: MemberEnvironment<Message, Durable>): MemberEnvironment<Message, Durable> {
    const persist = (record: Durable): void => {
      this.pending.push(record)
      this.persisted++
      env.persist(record)
    }
    return overlay(env, { persist })
  }

  /**
   * Begins an incarnation, just before its engine starts. All records that it has read are synced by then, so `disk` is
   * the durable part of `state`.
   */
  protected started(state: State, disk: State, durableCount: () => number): void {
    this.state = state
    this.disk = disk
    this.diskChanges++
    this.incarnation++
    this.pending = []
    this.applied = 0
    this.durableCount = durableCount
  }
}
