import type { ChainBlock, ChainState, Payment } from '../../chain/index.ts'

/** The name of the check. */
export const paymentsAreKept = 'an accepted payment is kept'

type State = ChainState<ChainBlock, unknown>

/**
 * Checks that each payment that a node has accepted from a client stays in its chain or in its pool, until there is a
 * reason to drop it. The pool is not stored, so a watch covers one incarnation of the node.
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

  /** Forgets each payment whose sequence number the chain has used for another one. */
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

  /** Whether the pool has space, and the payment is the payer's next, unexpired, and covered without pending income. */
  private isAcceptable({ from, sequence, amount, expiry }: Payment, { ledger, pool }: State): boolean {
    const account = ledger.accounts[from] ?? { balance: 0, sequence: 0 }
    const pending = pool.payments.filter((payment) => payment.from === from)
    const spent = pending.reduce((sum, payment) => sum + payment.amount, 0)

    return (
      pool.payments.length < this.poolMax &&
      sequence === account.sequence + pending.length + 1 &&
      expiry > ledger.height &&
      spent + amount <= account.balance
    )
  }
}

function keyOf({ from, sequence }: Payment): string {
  return `${from} ${sequence}`
}
