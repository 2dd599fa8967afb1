import type { Invariant, NodeId } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { ChainBlock, ChainState } from './chain.ts'
import { initialLedger, Ledger, moneyIn, type LedgerRules, type LedgerState } from './ledger.ts'

// Invariants that the simulator checks for all blockchains. An invariant's `watch` is called once per run. It returns a
// function that is called after each event at a node, and that describes a violation or returns undefined.
//
// In a node's state, `applied` has the blocks of the chain that the node follows now, from height 1 to its head.

/** The view of a blockchain node that invariants check. */
export interface WatchedChain<State> {
  readonly id: NodeId
  readonly state: State
}

/** Calls `check` whenever a node's head has changed since its previous event. */
export function atEachHead<State extends Pick<ChainState<unknown, unknown>, 'applied'>>(
  check: (state: State) => string | undefined,
): ReturnType<Invariant<WatchedChain<State>>['watch']> {
  const checkedHeads = new Map<NodeId, BlockId | undefined>()

  return ({ id, state }) => {
    const head = state.applied.at(-1)?.id
    if (head === checkedHeads.get(id)) return undefined

    checkedHeads.set(id, head)
    const violation = check(state)
    return violation === undefined ? undefined : `${id} ${violation}`
  }
}

/**
 * The ledger equals the result of applying the current chain to the genesis balances, regardless of earlier
 * reorganizations. Only block rewards create money.
 */
export function ledgerFollowsTheChain<Block extends ChainBlock>(
  options: LedgerRules & { readonly genesis: { readonly balances: Readonly<Record<NodeId, number>> } },
): Invariant<WatchedChain<ChainState<Block, unknown>>> {
  return {
    name: 'the ledger is that of the chain',
    watch: () => {
      /** The expected ledger after each block. */
      const ledgers = new Map<BlockId, LedgerState>()

      return atEachHead(({ applied, tree, ledger }) => {
        // Continue from the highest block whose ledger is already computed, or else from the genesis.
        const knownHeight = applied.findLastIndex(({ id }) => ledgers.has(id)) + 1
        const knownBlock = applied[knownHeight - 1]
        const knownLedger = knownBlock && ledgers.get(knownBlock.id)
        // `ledger.chain` is the ID of the genesis block.
        let expected = knownLedger ?? initialLedger(ledger.chain, options.genesis.balances)

        for (const { id } of applied.slice(knownHeight)) {
          // Apply the block to a copy of the expected ledger. A string is the reason why the block cannot be applied.
          const block = tree.entries[id]?.block
          const next = { ...expected, accounts: { ...expected.accounts } }
          const result = block === undefined ? 'missing' : new Ledger(() => next, options).apply(block)
          if (typeof result === 'string') return `has a chain with an invalid block: ${result}`
          if (moneyIn(next) !== moneyIn(expected) + options.reward) return 'has a block that creates or destroys money'

          ledgers.set(id, next)
          expected = next
        }

        return describeMismatch(expected, ledger)
      })
    },
  }
}

/** Describes how a node's ledger differs from the expected one, or returns undefined if they match. */
function describeMismatch(expected: LedgerState, actual: LedgerState): string | undefined {
  const accountIds = Object.keys({ ...expected.accounts, ...actual.accounts })
  const differing = accountIds.filter(
    (id) => JSON.stringify(expected.accounts[id]) !== JSON.stringify(actual.accounts[id]),
  )
  if (differing.length > 0) return `has accounts that do not match its blocks: ${differing.join(', ')}`

  // The total also covers the block rewards that have not been paid into an account yet.
  const money = moneyIn(expected)
  return moneyIn(actual) === money ? undefined : `has ${moneyIn(actual)} in its ledger instead of ${money}`
}
