import { aNumber, assert, checkValue, Subprotocol, type NodeId } from '../core/index.ts'
import type { PaymentOrder } from './payment.ts'

/** An account in the ledger. */
export interface Account {
  readonly balance: number
  /** The number of payments that the account has made. Its next payment must have this number plus one. */
  readonly sequence: number
}

/** A block reward that cannot be spent yet. */
export interface Reward {
  /** The height of the block that earned it. */
  readonly height: number
  readonly account: NodeId
  readonly amount: number
}

export interface LedgerState {
  /** The ID of the chain's genesis block. */
  readonly chain: string
  /** The number of blocks that were applied. */
  height: number
  readonly accounts: Record<NodeId, Account>
  /** The rewards that cannot be spent yet ("immature"), oldest first. They are not part of any balance. */
  rewards: readonly Reward[]
}

/** The rules for block rewards. */
export interface LedgerRules {
  /** The amount that a block's producer earns. The default options of all chains use 50. */
  readonly reward: number
  /**
   * The number of further blocks before a reward can be spent. A reorganization that removes a reward invalidates all
   * payments made from it, so the delay protects their recipients. The default options of all chains use 100.
   */
  readonly maturity: number
}

/** The parts of a block that the ledger uses. */
export interface LedgerBlock {
  /** The account that gets the reward, or undefined if this block has none. */
  readonly producer: NodeId | undefined
  readonly payments: readonly PaymentOrder[]
}

/** The payer's and recipient's accounts after a payment. If an account pays itself, `to` is its final state. */
export interface Transfer {
  readonly from: Account
  readonly to: Account
}

/** The reason why the ledger rejected a payment. */
export type PaymentRefusal = 'other-chain' | 'expired' | 'wrong-sequence' | 'overspends'

/** The information needed to undo a block. */
export interface Undo {
  /** The previous state of each account that the block changed, or undefined if the account did not exist. */
  readonly accounts: readonly (readonly [NodeId, Account | undefined])[]
  /** The rewards that the block made spendable. */
  readonly matured: readonly Reward[]
  /** Whether the block earned a reward itself. */
  readonly rewarded: boolean
}

/** The state before the first block, with these initial balances. */
export function initialLedger(chain: string, balances: Readonly<Record<NodeId, number>>): LedgerState {
  const accounts = Object.entries(balances).map(([id, balance]) => [id, { balance, sequence: 0 }] as const)
  return { chain, height: 0, accounts: Object.fromEntries(accounts), rewards: [] }
}

/** The total money supply: all balances plus immature rewards. Only block rewards change it. */
export function moneyIn({ accounts, rewards }: LedgerState): number {
  const balances = Object.values(accounts).reduce((sum, { balance }) => sum + balance, 0)
  return rewards.reduce((sum, { amount }) => sum + amount, balances)
}

/**
 * An account-based ledger, shared by all chains. It applies whole blocks and can undo the last one. It does not depend
 * on how blocks are chosen.
 */
export class Ledger extends Subprotocol<LedgerState> {
  private readonly rules: LedgerRules

  constructor(currentState: () => LedgerState, rules: LedgerRules) {
    super(currentState)

    // A string, as from an environment variable, would pass the comparison with the peers' rules. But adding it to a
    // balance or a height would concatenate the two.
    checkValue('The option `reward`', rules.reward, aNumber)
    checkValue('The option `maturity`', rules.maturity, aNumber)
    this.rules = rules
  }

  get height(): number {
    return this.state.height
  }

  /** The ID of the genesis block. */
  get chain(): string {
    return this.state.chain
  }

  account(id: NodeId): Account {
    return this.state.accounts[id] ?? { balance: 0, sequence: 0 }
  }

  /**
   * Works out what a payment would do in the next block, without changing the ledger. Returns both accounts after the
   * payment, or the reason for rejecting it. `accountOf` supplies the accounts before the payment, so that a caller can
   * take pending payments into account.
   */
  transfer(payment: PaymentOrder, accountOf: (id: NodeId) => Account): Transfer | PaymentRefusal {
    const { from, to, amount, sequence } = payment
    if (payment.chain !== this.state.chain) return 'other-chain'
    // `expiry` is the last height that may include the payment, and the next block has the height `state.height + 1`.
    if (payment.expiry <= this.state.height) return 'expired'

    const payer = accountOf(from)
    if (sequence !== payer.sequence + 1) return 'wrong-sequence'
    if (amount > payer.balance) return 'overspends'

    const payerAfter = { balance: payer.balance - amount, sequence }
    // An account that pays itself receives the amount on top of the balance from which it was just deducted.
    const receiver = to === from ? payerAfter : accountOf(to)
    return { from: payerAfter, to: { ...receiver, balance: receiver.balance + amount } }
  }

  /**
   * Applies the next block, and returns the data for undoing it. If any payment is rejected, this returns the reason
   * as a string, and the state is unchanged.
   */
  apply(block: LedgerBlock): Undo | PaymentRefusal {
    const { state, rules } = this

    // Remember each account as it was before its first change, to undo either a rejected payment or the whole block.
    const before = new Map<NodeId, Account | undefined>()
    const setAccount = (id: NodeId, account: Account): void => {
      if (!before.has(id)) before.set(id, state.accounts[id])
      state.accounts[id] = account
    }

    for (const payment of block.payments) {
      const transfer = this.transfer(payment, (id) => this.account(id))
      if (typeof transfer === 'string') {
        this.restoreAccounts(before)
        return transfer
      }
      setAccount(payment.from, transfer.from)
      setAccount(payment.to, transfer.to)
    }

    state.height++
    const rewards = [...state.rewards]
    if (block.producer !== undefined)
      rewards.push({ height: state.height, account: block.producer, amount: rules.reward })

    // Pay out the rewards that have matured. They are the oldest in the list.
    const matured = rewards.filter(({ height }) => height + rules.maturity <= state.height)
    for (const { account: id, amount } of matured) {
      const account = this.account(id)
      setAccount(id, { ...account, balance: account.balance + amount })
    }
    state.rewards = rewards.slice(matured.length)

    return { accounts: [...before], matured, rewarded: block.producer !== undefined }
  }

  /** Undoes the last block. */
  undo({ accounts, matured, rewarded }: Undo): void {
    const { state } = this
    assert(state.height > 0, 'only applied blocks are undone')

    this.restoreAccounts(accounts)

    // Make the rewards that the block paid out immature again. Its own reward, if any, is then the last in the list.
    const rewards = [...matured, ...state.rewards]
    state.rewards = rewarded ? rewards.slice(0, -1) : rewards
    state.height--
  }

  /** Restores the accounts' previous states, and deletes those that did not exist. */
  private restoreAccounts(accounts: Iterable<readonly [NodeId, Account | undefined]>): void {
    for (const [id, account] of accounts) {
      if (account === undefined) delete this.state.accounts[id]
      else this.state.accounts[id] = account
    }
  }
}
