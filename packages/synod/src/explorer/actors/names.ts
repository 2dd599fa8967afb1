import { isInstance } from '../../core/index.ts'
import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { unordered, type Image, type Outcome } from './image.ts'

/**
 * One permutation of the node names, such as "swap a and b", for symmetry reduction. It renames every string that
 * equals a node's name in a state, message or record. A _slot_ is a node's index in `System.nodes`.
 */
export class Names {
  private readonly nodes: readonly NodeId[]
  private readonly order: readonly number[]
  private readonly sets: readonly string[]

  /** `order` maps each slot to its new slot. `sets` names the fields that hold sorted lists of nodes. */
  constructor(nodes: readonly NodeId[], order: readonly number[], sets: readonly string[]) {
    this.nodes = nodes
    this.order = order
    this.sets = sets
  }

  /** Returns a node's new slot. */
  slot(slot: number): number {
    return this.order[slot] ?? slot
  }

  /** Returns a node's new name. Any other string is returned unchanged. */
  node(id: NodeId): NodeId {
    const slot = this.nodes.indexOf(id)
    return slot < 0 ? id : (this.nodes[this.slot(slot)] ?? id)
  }

  /**
   * Returns a copy with the nodes renamed in all strings and keys. Lists keep their order, except for those that `sets`
   * names, which are sorted again.
   */
  in<T>(value: T): T {
    return this.renamed(value) as T
  }

  /** Like `in`, for an image (a node's memory, timers and disk). It also sorts the timers and held messages again. */
  image<State, Message, Durable>(image: Image<State, Message, Durable>): Image<State, Message, Durable> {
    const renamed = this.in(image)
    if (renamed.phase !== 'up') return renamed
    return { ...renamed, timers: renamed.timers.toSorted(), held: unordered(renamed.held) }
  }

  private renamed(value: unknown): unknown {
    if (typeof value === 'string') return this.node(value)
    if (typeof value !== 'object' || value === null || isInstance(value, Uint8Array)) return value
    if (Array.isArray(value)) return value.map((item: unknown) => this.renamed(item))

    const entries = Object.entries(value).map(([key, field]) => [this.node(key), this.field(key, field)])
    return Object.fromEntries(entries)
  }

  private field(key: string, value: unknown): unknown {
    if (!Array.isArray(value) || !this.sets.includes(key)) return this.renamed(value)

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
  override readonly name = 'NamesMatter'
}

/**
 * Evaluates a condition without renaming and under every renaming, and returns the result. Throws `NamesMatter`, which
 * names `what`, if the results differ.
 */
export function underAllRenamings(
  what: string,
  renamings: readonly Names[],
  evaluate: (renamed: <T>(value: T) => T) => boolean,
): boolean {
  const result = evaluate((value) => value)
  for (const names of renamings)
    if (evaluate((value) => names.in(value)) !== result)
      throw new NamesMatter(`symmetry cannot be used: ${what} depends on node names`)
  return result
}

/** Returns a text for comparing outcomes, after renaming them if `names` is given. The order of sends is ignored. */
export function outcomesText(outcomes: readonly Outcome<unknown, unknown, unknown>[], names?: Names): string {
  const texts = outcomes.map((outcome) => {
    const { sends, outputs } = names === undefined ? outcome : names.in(outcome)
    const image = names === undefined ? outcome.image : names.image(outcome.image)
    // The text of a failure contains names.
    if (image.phase === 'failed') return `failed: ${image.property}`
    return `${encode(image)} ${sends.map(encode).toSorted().join(' ')} ${encode(outputs)}`
  })
  return texts.toSorted().join('\n')
}
