import { Subprotocol, type NodeId } from '../core/index.ts'
import type { Account, Ledger, PaymentRefusal, Undo } from './ledger.ts'
import type { Payment } from './payment.ts'

export interface PoolState {
  /** The pending payments, in an order that is valid for the next block. */
  payments: Payment[]
  /** The affected accounts, with the pending payments applied. */
  accounts: Record<NodeId, Account>
  /** The lowest height at which a pending payment expires, or undefined if there are no payments. */
  expiry?: number | undefined
}

export function emptyPool(): PoolState {
  return { payments: [], accounts: {}, expiry: undefined }
}

/** The pool of pending payments (mempool). Every prefix of the list is valid on top of the ledger's last block. */
export class Pool extends Subprotocol<PoolState> {
  private readonly ledger: Ledger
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
   * @internal Updates the pool after the ledger has applied one more block, whose undo data lists the changed accounts.
   * It is rebuilt only if the block may have invalidated a pending payment. Returns the dropped payments.
   */
  advance({ accounts: changed }: Undo): readonly Payment[] {
    const { state, ledger } = this
    const hasExpired = (state.expiry ?? Infinity) <= ledger.height
    // An account's sequence number changes when it pays. Its pending payments may then be duplicates or lack funds.
    const hasPaid = changed.some(
      ([id, before]) => id in state.accounts && ledger.account(id).sequence !== (before?.sequence ?? 0),
    )
    if (hasExpired || hasPaid) return this.renew([])

    // The block has only added money to the pool's accounts.
    for (const [id, before] of changed) {
      const pending = state.accounts[id]
      if (pending === undefined) continue
      const income = ledger.account(id).balance - (before?.balance ?? 0)
      state.accounts[id] = { ...pending, balance: pending.balance + income }
    }
    return []
  }

  /**
   * Rebuilds the pool after the ledger has changed. Reverted payments go first, in their original order, because later
   * payments may depend on them. Returns the payments that are no longer accepted. Until it expires, such a payment can
   * become valid again if its payer receives money and does not reuse the sequence number.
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
