import { Subprotocol, type NodeId } from '../core/index.ts'
import type { Account, Ledger, PaymentRefusal, Undo } from './ledger.ts'
import type { Payment } from './payment.ts'

export interface PoolState {
  /** The pending payments, in an order that is valid for the next block. */
  payments: Payment[]
  /** The accounts that the pending payments touch, as they will be once those payments are applied. */
  accounts: Record<NodeId, Account>
  /** The lowest height at which a pending payment expires, or undefined if there are no payments. */
  expiry?: number | undefined
}

export function emptyPool(): PoolState {
  return { payments: [], accounts: {}, expiry: undefined }
}

/**
 * The pool of pending payments (mempool). Each payment is valid after the ledger's last block and the payments before
 * it in the pool. A producer can therefore fill a block with any number of payments from the front.
 *
 * As a `Subprotocol`, it keeps its `state` inside that of the node, and gets it from `currentState` on each access.
 */
export class Pool extends Subprotocol<PoolState> {
  private readonly ledger: Ledger
  /** The most payments that the pool holds. */
  private readonly max: number

  constructor(currentState: () => PoolState, ledger: Ledger, max: number) {
    super(currentState)
    this.ledger = ledger
    this.max = max
  }

  /** Returns the account with all pending payments applied. */
  account(id: NodeId): Account {
    return this.state.accounts[id] ?? this.ledger.account(id)
  }

  /** Adds a payment whose signature has been verified. Returns undefined if it is accepted, or else the reason. */
  take(payment: Payment): PaymentRefusal | 'full' | undefined {
    const { state, ledger } = this
    if (state.payments.length >= this.max) return 'full'

    const transfer = ledger.transfer(payment, (id) => this.account(id))
    // The result is either the reason for a refusal, or the two accounts after the payment.
    if (typeof transfer === 'string') return transfer

    state.payments.push(payment)
    state.expiry = Math.min(state.expiry ?? Infinity, payment.expiry)
    state.accounts[payment.from] = transfer.from
    state.accounts[payment.to] = transfer.to
    return undefined
  }

  /**
   * @internal Updates the pool after the ledger has applied one more block. The block's undo data lists the accounts
   * that it changed, each with its previous state. Returns the payments that the pool has dropped.
   */
  advance({ accounts: changed }: Undo): readonly Payment[] {
    const { state, ledger } = this

    // A block can invalidate a pending payment in two ways, and either one calls for a rebuild:
    //
    // - The payment has expired.
    // - One of the pool's accounts has paid in the block, so its pending payments may be duplicates, or lack funds. An
    //   account numbers its payments, so this shows as a change of its `sequence`.
    const hasExpired = (state.expiry ?? Infinity) <= ledger.height
    const hasPaid = changed.some(
      ([id, before]) => id in state.accounts && ledger.account(id).sequence !== (before?.sequence ?? 0),
    )
    if (hasExpired || hasPaid) return this.renew([])

    // Otherwise the pool's accounts have only received money. All payments stay valid, and the income is added.
    for (const [id, before] of changed) {
      const pooled = state.accounts[id]
      if (pooled === undefined) continue
      const income = ledger.account(id).balance - (before?.balance ?? 0)
      state.accounts[id] = { ...pooled, balance: pooled.balance + income }
    }
    return []
  }

  /**
   * Rebuilds the pool after the ledger has changed. `reverted` has the payments of blocks that were undone. They go
   * first, in their original order, because later payments may depend on them.
   *
   * Returns the payments that are no longer accepted. Until it expires, such a payment can become valid again if its
   * payer receives money and does not reuse the sequence number.
   */
  renew(reverted: readonly Payment[]): readonly Payment[] {
    const { state } = this
    const candidates = [...reverted, ...state.payments]
    Object.assign(state, emptyPool())

    const dropped: Payment[] = []
    for (const payment of candidates) {
      const refusal = this.take(payment)
      if (refusal !== undefined) dropped.push(payment)
    }
    return dropped
  }
}
