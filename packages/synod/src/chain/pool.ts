import { Subprotocol, type NodeId } from '../core/index.ts'
import type { Account, Ledger, PaymentRefusal } from './ledger.ts'
import type { Payment } from './payment.ts'

export interface PoolState {
  /** The pending payments, in an order that is valid for the next block. */
  payments: Payment[]
  /** The affected accounts, with the pending payments applied. */
  accounts: Record<NodeId, Account>
}

export function emptyPool(): PoolState {
  return { payments: [], accounts: {} }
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

  /** Adds a payment whose signature has been verified. Returns the reason if it is rejected. */
  take(payment: Payment): PaymentRefusal | 'full' | undefined {
    const { state, ledger } = this
    if (state.payments.length >= this.max) return 'full'
    const transfer = ledger.transfer(payment, (id) => this.account(id))
    if (typeof transfer === 'string') return transfer
    state.payments.push(payment)
    state.accounts[payment.from] = transfer.from
    state.accounts[payment.to] = transfer.to
    return undefined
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
    return candidates.filter((payment) => this.take(payment) !== undefined)
  }
}
