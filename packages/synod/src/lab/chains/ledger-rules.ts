import {
  atEachHead,
  type BlockId,
  type ChainBlock,
  type ChainState,
  type LedgerRules,
  type WatchedChain,
} from '../../chain/index.ts'
import { present, type Invariant, type NodeId } from '../../core/index.ts'

type State = ChainState<ChainBlock, unknown>
/** Each account's balance, and the sequence number of its last payment. */
type Accounts = Map<NodeId, { readonly balance: number; readonly sequence: number }>

/** The options that determine the balances. */
export interface AccountRules extends LedgerRules {
  readonly genesis: { readonly balances: Readonly<Record<NodeId, number>> }
}

const emptyAccount = { balance: 0, sequence: 0 }

/**
 * An invariant of simulated blockchains: whenever a node's head changes, its accounts must equal those that result from
 * its chain's blocks (`applied`). It recomputes them without `Ledger`, so that it finds errors in that class.
 */
export function accountsFollowTheRules(rules: AccountRules): Invariant<WatchedChain<State>> {
  const balances = Object.entries(rules.genesis.balances)
  const initial: Accounts = new Map(balances.map(([id, balance]) => [id, { balance, sequence: 0 }]))

  return {
    name: 'payments and rewards follow the rules',
    watch: () => {
      const accountsAfter = new Map<BlockId, Accounts>()

      return atEachHead((state) => {
        // Continue from the highest block whose accounts are already computed.
        const knownHeight = state.applied.findLastIndex(({ id }) => accountsAfter.has(id)) + 1
        const knownBlock = state.applied[knownHeight - 1]
        let accounts = (knownBlock && accountsAfter.get(knownBlock.id)) ?? initial

        for (let height = knownHeight + 1; height <= state.applied.length; height++) {
          accounts = new Map(accounts)
          const violation = applyBlock(accounts, state, height, rules)
          if (violation !== undefined) return `has a payment at height ${height} that ${violation}`
          accountsAfter.set(blockAt(state, height).id, accounts)
        }

        for (const [id, { balance, sequence }] of accounts) {
          const actual = state.ledger.accounts[id] ?? emptyAccount
          if (actual.balance !== balance) return `has a balance of ${actual.balance} for ${id} instead of ${balance}`
          if (actual.sequence !== sequence) return `counts ${actual.sequence} payments of ${id} instead of ${sequence}`
        }
        return undefined
      })
    },
  }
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

  // A producer gets its reward `maturity` blocks after its own.
  const rewarded = height > rules.maturity ? blockAt(state, height - rules.maturity).producer : undefined
  if (rewarded !== undefined) credit(rewarded, rules.reward)
  return undefined
}

function blockAt({ applied, tree }: State, height: number): ChainBlock {
  return present(tree.entries[applied[height - 1]?.id ?? ''], 'the tree has all blocks of the chain').block
}
