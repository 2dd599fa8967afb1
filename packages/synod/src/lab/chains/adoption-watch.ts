import type { BlockId, ChainState } from '../../chain/index.ts'

/** The name of the check. */
export const changesAreReported = 'each change of the chain is reported'

type State = Pick<ChainState<unknown, unknown>, 'applied'>

/**
 * Checks that a host that follows `env.adopt` has the same chain as the node. With `adopt(kept, commands)`, a node
 * tells its host that the first `kept` blocks stay, and that `commands` replace the rest. `applied` is the node's own
 * chain.
 */
export class AdoptionWatch {
  /** The host's chain, as the node's reports have built it. */
  private readonly reported: BlockId[] = []

  /** Called for each `env.adopt`, with the number of its commands. Returns a description of the violation, if any. */
  adopted({ applied }: State, kept: number, count: number): string | undefined {
    // The last kept block must be the same in both chains.
    const keepsTooMuch = this.reported[kept - 1] !== applied[kept - 1]?.id
    if (keepsTooMuch) return `reports that its first ${kept} blocks are unchanged, but they are not`
    if (kept + count !== applied.length) return `reports ${kept + count} blocks, but has ${applied.length}`

    this.reported.length = kept
    for (const { id } of applied.slice(kept)) this.reported.push(id)
    return undefined
  }

  /** Called after a message has changed the head. Returns a description of the violation, if any. */
  headChanged({ applied }: State): string | undefined {
    return this.reported.at(-1) === applied.at(-1)?.id ? undefined : `has not reported block ${applied.length}`
  }
}
