import type { BlockId, ChainState } from '../../chain/index.ts'

/** The name of the check. */
export const changesAreReported = 'each change of the chain is reported'

/**
 * The part of a node's state that matters here. `applied` lists the blocks of the node's current chain, oldest first.
 */
type State = Pick<ChainState<unknown, unknown>, 'applied'>

/**
 * Checks that a simulated blockchain node tells its host, the program that runs it, about each change of its chain.
 *
 * The node does so by calling `env.adopt(kept, commands)`, which means: "the first `kept` blocks stay, and the rest is
 * replaced by one new block for each command". This class builds a chain from those reports, as a host would, and
 * compares it with the node's own.
 */
export class AdoptionWatch {
  /** The chain according to the node's reports. */
  private readonly reported: BlockId[] = []

  /**
   * Called for each `env.adopt`. `count` is the number of new blocks. Returns a description of the violation, if any.
   */
  adopted({ applied }: State, kept: number, count: number): string | undefined {
    // A block's ID depends on all blocks before it, so it is enough to compare the last block that is kept.
    const hasKeptPartChanged = this.reported[kept - 1] !== applied[kept - 1]?.id
    if (hasKeptPartChanged) return `reports that its first ${kept} blocks are unchanged, but they are not`
    if (kept + count !== applied.length) return `reports ${kept + count} blocks, but has ${applied.length}`

    this.reported.length = kept
    for (const { id } of applied.slice(kept)) this.reported.push(id)
    return undefined
  }

  /** Called after a message has changed the node's newest block. Returns a description of the violation, if any. */
  headChanged({ applied }: State): string | undefined {
    return this.reported.at(-1) === applied.at(-1)?.id ? undefined : `has not reported block ${applied.length}`
  }
}
