import {
  atEachHead,
  type BlockId,
  type ChainBlock,
  type ChainState,
  type LedgerRules,
  type WatchedChain,
} from '../../chain/index.ts'
import { present, type Invariant, type NodeId } from '../../core/index.ts'

/** A node's state. `applied` lists the IDs of its chain, with height 1 at index 0, and `tree` holds the blocks. */
type State = ChainState<ChainBlock, unknown>
/** Each account's balance, and the sequence number of its last payment. */
type Accounts = Map<NodeId, { readonly balance: number; readonly sequence: number }>

/** The options that determine the balances. */
export interface AccountRules extends LedgerRules {
  readonly genesis: { readonly balances: Readonly<Record<NodeId, number>> }
}

const emptyAccount = { balance: 0, sequence: 0 }

/**
 * An invariant of simulated blockchains: a node's accounts must be those that result from the blocks of its chain. It
 * is checked whenever the node's newest block changes. The accounts are computed here without the production class
 * `Ledger`, so that the invariant finds errors in that class.
 */
export function accountsFollowTheRules(rules: AccountRules): Invariant<WatchedChain<State>> {
  const balances = Object.entries(rules.genesis.balances)
  const initial: Accounts = new Map(balances.map(([id, balance]) => [id, { balance, sequence: 0 }]))

  return {
    name: 'payments and rewards follow the rules',
    // `watch` is called once for each run. The check that it returns describes a violation, or returns undefined.
    watch: () => {
      // A cache of the accounts after each block, for all nodes of the run.
      const accountsAfter = new Map<BlockId, Accounts>()

      return atEachHead((state) => {
        // Start from the highest block that is in the cache, or else from the initial accounts.
        const cachedHeight = state.applied.findLastIndex(({ id }) => accountsAfter.has(id)) + 1
        const cachedBlock = state.applied[cachedHeight - 1]
        let accounts = (cachedBlock && accountsAfter.get(cachedBlock.id)) ?? initial

        for (let height = cachedHeight + 1; height <= state.applied.length; height++) {
          // Work on a copy, because the cache still holds the previous block's accounts.
          accounts = new Map(accounts)
          const violation = applyBlock(accounts, state, height, rules)
          if (violation !== undefined) return `has a payment at height ${height} that ${violation}`
          accountsAfter.set(blockAt(state, height).id, accounts)
        }

        return findWrongAccount(accounts, state)
      })
    },
  }
}

/** Describes the first of the node's accounts that differs from the expected one, if there is any. */
function findWrongAccount(expected: Accounts, state: State): string | undefined {
  for (const [id, { balance, sequence }] of expected) {
    const actual = state.ledger.accounts[id] ?? emptyAccount
    if (actual.balance !== balance) return `has a balance of ${actual.balance} for ${id} instead of ${balance}`
    if (actual.sequence !== sequence) return `counts ${actual.sequence} payments of ${id} instead of ${sequence}`
  }
  return undefined
}

/** Updates the accounts with the chain's block at this height. Returns what is wrong with a payment, if anything. */
function applyBlock(accounts: Accounts, state: State, height: number, rules: LedgerRules): string | undefined {
  const credit = (id: NodeId, amount: number): void => {
    const account = accounts.get(id) ?? emptyAccount
    accounts.set(id, { ...account, balance: account.balance + amount })
  }

  for (const { chain, from, to, amount, sequence, expiry } of blockAt(state, height).payments) {
    const payer = accounts.get(from) ?? emptyAccount
    if (chain !== state.ledger.chain) return 'belongs to another chain'
    if (expiry < height) return 'has expired'
    if (sequence !== payer.sequence + 1) return 'is out of sequence'
    if (amount < 1) return 'is not positive'
    if (amount > payer.balance) return 'exceeds the balance'

    accounts.set(from, { balance: payer.balance - amount, sequence })
    credit(to, amount)
  }

  // The reward for producing a block is paid with a delay, so this block pays for the one `maturity` blocks earlier.
  const rewarded = height > rules.maturity ? blockAt(state, height - rules.maturity).producer : undefined
  if (rewarded !== undefined) credit(rewarded, rules.reward)
  return undefined
}

function blockAt({ applied, tree }: State, height: number): ChainBlock {
  return present(tree.entries[applied[height - 1]?.id ?? ''], 'the tree has all blocks of the chain').block
}
