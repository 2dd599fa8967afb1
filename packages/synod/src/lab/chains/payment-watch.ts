import type { ChainBlock, ChainState, Payment } from '../../chain/index.ts'

/** The name of the check. */
export const paymentsAreKept = 'an accepted payment is kept'

/**
 * A node's state. `applied` lists the IDs of its chain, `tree` holds the blocks, `ledger` has the accounts after the
 * newest block, and `pool` has the payments that wait for a block.
 */
type State = ChainState<ChainBlock, unknown>

/**
 * Checks that a simulated blockchain node does not lose a payment that it has accepted from a client. The payment must
 * stay in the node's chain or in its pool, until there is a reason to drop it. The pool is not stored on disk, so each
 * start of a node gets a new watch.
 *
 * Each payer numbers its payments, and its account holds the `sequence` number of its last payment in the chain.
 */
export class PaymentWatch {
  private readonly poolMax: number
  /** The watched payments, by payer and sequence number. */
  private readonly payments = new Map<string, Payment>()

  constructor(poolMax: number) {
    this.poolMax = poolMax
  }

  accepted(payment: Payment): void {
    this.payments.set(keyOf(payment), payment)
  }

  /** Called when the blocks above height `kept` have changed. Returns a description of the violation, if any. */
  adopted(state: State, kept: number): string | undefined {
    this.forgetSuperseded(state, kept)

    for (const [key, payment] of this.payments) {
      const isInChain = payment.sequence <= (state.ledger.accounts[payment.from]?.sequence ?? 0)
      if (isInChain) continue

      const isInPool = state.pool.payments.some(
        ({ from, sequence }) => from === payment.from && sequence === payment.sequence,
      )
      if (isInPool) continue

      // The payment is gone. That is allowed only if the node could no longer accept it.
      if (this.isAcceptable(payment, state)) return `has dropped payment ${payment.sequence} of ${payment.from}`
      this.payments.delete(key)
    }
    return undefined
  }

  /**
   * A payer may sign two payments with the same number, and a chain can include only one. This stops watching a payment
   * if one of the new blocks has a different payment with its number.
   */
  private forgetSuperseded({ applied, tree }: State, kept: number): void {
    for (const { id } of applied.slice(kept)) {
      for (const included of tree.entries[id]?.block.payments ?? []) {
        const watched = this.payments.get(keyOf(included))
        const isSame =
          watched?.to === included.to && watched.amount === included.amount && watched.expiry === included.expiry
        if (!isSame) this.payments.delete(keyOf(included))
      }
    }
  }

  /** Whether the node would accept the payment if it arrived now. */
  private isAcceptable({ from, sequence, amount, expiry }: Payment, { ledger, pool }: State): boolean {
    const account = ledger.accounts[from] ?? { balance: 0, sequence: 0 }
    const pending = pool.payments.filter((payment) => payment.from === from)
    const pendingAmount = pending.reduce((sum, payment) => sum + payment.amount, 0)

    const poolHasSpace = pool.payments.length < this.poolMax
    const isPayersNext = sequence === account.sequence + pending.length + 1
    const isUnexpired = expiry > ledger.height
    // Pending payments to the payer do not count toward its balance.
    const isCovered = pendingAmount + amount <= account.balance
    return poolHasSpace && isPayersNext && isUnexpired && isCovered
  }
}

function keyOf({ from, sequence }: Payment): string {
  return `${from} ${sequence}`
}
