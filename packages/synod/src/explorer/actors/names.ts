import { isInstance, recognizeInAllCopies } from '../../core/index.ts'
import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { unordered, type Image, type Outcome } from './image.ts'

/**
 * One permutation of the node names, such as "swap a and b". The model checker uses these for _symmetry reduction_: if
 * two states differ only by such a permutation, it explores just one of them.
 *
 * Renaming replaces every string that equals a node's name. A _slot_ is a node's index in `System.nodes`.
 */
export class Names {
  private readonly nodes: readonly NodeId[]
  /** For each slot, the slot that its node moves to. */
  private readonly newSlots: readonly number[]
  /** The names of the fields that represent a set of nodes as a sorted list. */
  private readonly setFields: readonly string[]

  constructor(nodes: readonly NodeId[], newSlots: readonly number[], setFields: readonly string[]) {
    this.nodes = nodes
    this.newSlots = newSlots
    this.setFields = setFields
  }

  /** Returns a node's new slot. */
  slot(slot: number): number {
    return this.newSlots[slot] ?? slot
  }

  /** Returns a node's new name. Any other string is returned unchanged. */
  node(id: NodeId): NodeId {
    const slot = this.nodes.indexOf(id)
    return slot < 0 ? id : (this.nodes[this.slot(slot)] ?? id)
  }

  /**
   * Returns a copy with the nodes renamed in all strings and keys. Lists keep their order, except for those in
   * `setFields`, which are sorted again.
   */
  rename<T>(value: T): T {
    return this.renameDeeply(value) as T
  }

  /**
   * Like `rename`, for an image (a node's memory, timers and disk). An image keeps its timers and the messages that it
   * has yet to send (`held`) in sorted order. New names can change that order, so both are sorted again.
   */
  image<State, Message, Durable>(image: Image<State, Message, Durable>): Image<State, Message, Durable> {
    const renamed = this.rename(image)
    if (renamed.phase !== 'up') return renamed
    return { ...renamed, timers: renamed.timers.toSorted(), held: unordered(renamed.held) }
  }

  private renameDeeply(value: unknown): unknown {
    if (typeof value === 'string') return this.node(value)
    if (typeof value !== 'object' || value === null || isInstance(value, Uint8Array)) return value
    if (Array.isArray(value)) return value.map((item: unknown) => this.renameDeeply(item))

    const entries = Object.entries(value).map(([key, field]) => [this.node(key), this.renameField(key, field)])
    return Object.fromEntries(entries)
  }

  private renameField(key: string, value: unknown): unknown {
    if (!Array.isArray(value) || !this.setFields.includes(key)) return this.renameDeeply(value)

    // A list that is not sorted may have a meaningful order, which sorting it would destroy.
    const isSorted = value.every((item, i) => i === 0 || value[i - 1] < item)
    if (!isSorted)
      throw new NamesMatter(`symmetry cannot be used: ${key} is declared a set, but ${encode(value)} is not sorted`)

    return value.map((item: NodeId) => this.node(item)).toSorted((a, b) => (a < b ? -1 : 1))
  }
}

/**
 * Thrown by a search with `System.symmetric` if behavior depends on node names, so that merging states would be
 * unsound.
 */
export class NamesMatter extends Error {
  static {
    recognizeInAllCopies(this, 'NamesMatter')
  }

  override readonly name = 'NamesMatter'
}

/**
 * Evaluates a condition, and checks that its result does not depend on node names. `evaluate` is called once without
 * renaming and once for each renaming, and must pass its inputs through the function that it is given. If the results
 * differ, this throws `NamesMatter`, whose message calls the condition `what`.
 */
export function underAllRenamings(
  what: string,
  renamings: readonly Names[],
  evaluate: (renamed: <T>(value: T) => T) => boolean,
): boolean {
  const result = evaluate((value) => value)
  for (const names of renamings)
    if (evaluate((value) => names.rename(value)) !== result)
      throw new NamesMatter(`symmetry cannot be used: ${what} depends on node names`)
  return result
}

/** Returns a text for comparing outcomes, after renaming them if `names` is given. The order of sends is ignored. */
export function outcomesText(outcomes: readonly Outcome<unknown, unknown, unknown>[], names?: Names): string {
  const texts = outcomes.map((outcome) => {
    const { sends, outputs } = names === undefined ? outcome : names.rename(outcome)
    const image = names === undefined ? outcome.image : names.image(outcome.image)
    // A failure's description mentions nodes within a longer string, which renaming misses. Only its property is used.
    if (image.phase === 'failed') return `failed: ${image.property}`
    return `${encode(image)} ${sends.map(encode).toSorted().join(' ')} ${encode(outputs)}`
  })
  return texts.toSorted().join('\n')
}
