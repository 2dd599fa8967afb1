import { present } from '../../core/index.ts'
import type { Meter } from '../limits.ts'
import type { Model } from '../model.ts'
import { classAt } from './problem.ts'
import type { Problem } from './problem.ts'

/** Scrambles a 32-bit integer, so that similar inputs get very different hashes (the finalizer of MurmurHash3). */
export function mix(value: number): number {
  let h = value
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b)
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35)
  return (h ^ (h >>> 16)) >>> 0
}

/** FNV-1a over the code units. */
function hashText(text: string): number {
  let h = 0x811c9dc5
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193)
  return mix(h)
}

/** The estimated bytes per interned state, apart from its value and its encoding. */
const stateOverhead = 120

/** The number of integers in one slot of the transition table. */
const transitionWidth = 3

/** The number of slots that each table begins with. It is a power of two, so that a bit mask selects a slot. */
const initialSlots = 64

/** Stands for the next state's ID if a call's result is impossible. */
const impossible = -1
/** What `TransitionCache.get` returns for a transition that it does not have. */
const notCached = -2

/**
 * Gives each of a model's states a small integer ID for a linearizability search, and caches the transitions between
 * them. A _call class_ is the ID of an operation together with its result.
 *
 * Both tables are filled on demand, so a model may have infinitely many states (knossos#25). A Map or Set throws at
 * 2^24 entries, so they are hash tables in typed arrays. A lookup starts at the slot that the hash selects, and moves
 * forward until it finds the entry or an empty slot. Empty slots are 0, which is why state IDs are stored plus 1.
 */
export class States<Operation, Result, State> {
  private readonly model: Model<Operation, Result, State>
  private readonly problem: Problem<Operation, Result>
  /** Enforces the search's limits on memory and time. `take` and `readClock` throw once a limit is reached. */
  private readonly meter: Meter
  /** `values`, `encodings` and `hashes` are indexed by state ID. */
  private readonly values: State[] = []
  private readonly encodings: string[] = []
  /** The hashes of the encodings, so that growing a table is fast (porcupine#44). */
  private readonly hashes: number[] = []
  /** Finds a state by its encoding. Each slot is one integer: the state's ID plus 1. */
  private stateTable = new Int32Array(initialSlots)
  private readonly transitions: TransitionCache

  constructor(model: Model<Operation, Result, State>, problem: Problem<Operation, Result>, meter: Meter) {
    this.model = model
    this.problem = problem
    this.meter = meter
    this.transitions = new TransitionCache(meter)
    meter.take(this.stateTable.byteLength + this.transitions.byteLength)
  }

  /**
   * Returns the state's ID, and assigns one if the state is new. A model whose `encode` is `'lineage'` has no way to
   * compare states, so each of its states counts as new.
   */
  intern(state: State): number {
    const { encode } = this.model
    if (encode === 'lineage') return this.add(state, /* text */ '', /* hash */ 0)

    const text = encode(state)
    const hash = hashText(text)
    let slot = hash & (this.stateTable.length - 1)
    for (;;) {
      const found = (this.stateTable[slot] ?? 0) - 1
      if (found < 0) break
      if (this.hashes[found] === hash && this.encodings[found] === text) return found
      slot = (slot + 1) & (this.stateTable.length - 1)
    }

    const id = this.add(state, text, hash)
    this.stateTable[slot] = id + 1
    // The table grows when it is half full.
    if (2 * this.values.length > this.stateTable.length) this.growStateTable()
    return id
  }

  value(id: number): State {
    return present(this.values[id], 'an interned state must have a value')
  }

  /** Returns the ID of the state after a call of this class, or -1 if the call's result is impossible in this state. */
  next(stateId: number, callClass: number): number {
    const cached = this.transitions.get(stateId, callClass)
    if (cached !== notCached) return cached

    // The transition is not cached, so the model has to run. That may be slow, so the time limit is checked first.
    this.meter.readClock()
    const { operation, result } = classAt(this.problem, callClass)
    const before = this.value(stateId)
    const after = this.model.step(before, operation, result)
    const nextId = this.idAfter(after, before, stateId)
    this.transitions.add(stateId, callClass, nextId)
    return nextId
  }

  /** Returns the ID of a step's resulting state, or -1 if the step was not possible. */
  private idAfter(after: State | undefined, before: State, beforeId: number): number {
    if (after === undefined) return impossible
    return after === before ? beforeId : this.intern(after)
  }

  private add(state: State, text: string, hash: number): number {
    // A string takes up to two bytes for each code unit.
    const encodingBytes = 2 * text.length
    const valueBytes = this.model.sizeOf?.(state) ?? encodingBytes
    this.meter.take(stateOverhead + encodingBytes + valueBytes)

    this.encodings.push(text)
    this.hashes.push(hash)
    this.values.push(state)
    return this.values.length - 1
  }

  private growStateTable(): void {
    const length = 2 * this.stateTable.length
    this.meter.take(Int32Array.BYTES_PER_ELEMENT * length)
    const larger = new Int32Array(length)
    for (const [id, hash] of this.hashes.entries()) {
      let slot = hash & (length - 1)
      while (larger[slot] !== 0) slot = (slot + 1) & (length - 1)
      larger[slot] = id + 1
    }
    this.meter.release(this.stateTable.byteLength)
    this.stateTable = larger
  }
}

/** A hash table from a state and a call class to the next state. It works like the table of states above. */
class TransitionCache {
  private readonly meter: Meter
  /**
   * Each slot is three consecutive integers: the state's ID plus 1, the call class, and the ID of the next state or
   * `impossible`. A slot's _offset_ is the index of its first integer.
   */
  private table = new Int32Array(transitionWidth * initialSlots)
  private count = 0

  /** The caller charges the initial `byteLength` to the meter. The cache charges only its growth. */
  constructor(meter: Meter) {
    this.meter = meter
  }

  get byteLength(): number {
    return this.table.byteLength
  }

  /** Returns the ID of the next state, `impossible`, or `notCached`. */
  get(stateId: number, callClass: number): number {
    let offset = this.firstOffset(stateId, callClass)
    while (this.table[offset] !== 0) {
      if (this.table[offset] === stateId + 1 && this.table[offset + 1] === callClass)
        return this.table[offset + 2] ?? impossible
      offset = this.offsetAfter(offset)
    }
    return notCached
  }

  /** Adds a transition that is not cached yet. */
  add(stateId: number, callClass: number, nextId: number): void {
    const offset = this.emptyOffsetFor(stateId, callClass)
    this.table[offset] = stateId + 1
    this.table[offset + 1] = callClass
    this.table[offset + 2] = nextId
    this.count++

    const isOverHalfFull = 2 * transitionWidth * this.count > this.table.length
    if (isOverHalfFull) this.grow()
  }

  private emptyOffsetFor(stateId: number, callClass: number): number {
    let offset = this.firstOffset(stateId, callClass)
    while (this.table[offset] !== 0) offset = this.offsetAfter(offset)
    return offset
  }

  /** Returns the offset at which the lookup for this state and call class begins. */
  private firstOffset(stateId: number, callClass: number): number {
    const slotCount = this.table.length / transitionWidth
    // Multiplying by a large odd constant spreads the small state IDs over all 32 bits.
    const hash = mix(Math.imul(stateId, 0x9e3779b1) ^ callClass)
    return transitionWidth * (hash & (slotCount - 1))
  }

  /** Returns the offset of the following slot. The first slot follows the last. */
  private offsetAfter(offset: number): number {
    const following = offset + transitionWidth
    return following === this.table.length ? 0 : following
  }

  private grow(): void {
    const old = this.table
    this.meter.take(2 * old.byteLength)
    this.table = new Int32Array(2 * old.length)
    for (let oldOffset = 0; oldOffset < old.length; oldOffset += transitionWidth) {
      const stateIdPlusOne = old[oldOffset] ?? 0
      if (stateIdPlusOne === 0) continue

      const callClass = old[oldOffset + 1] ?? 0
      const offset = this.emptyOffsetFor(stateIdPlusOne - 1, callClass)
      this.table.set(old.subarray(oldOffset, oldOffset + transitionWidth), offset)
    }
    this.meter.release(old.byteLength)
  }
}
