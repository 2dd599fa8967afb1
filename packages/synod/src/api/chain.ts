/**
 * Signed payments, and a ledger that runs as a replicated state machine. Bitcoin's formats are in `synod/bitcoin`.
 *
 * @module
 */
export { doubleSpendProbability, type DoubleSpend } from '../chain/laws.ts'
export type { Account, LedgerRules, PaymentRefusal } from '../chain/ledger.ts'
export { signPayment, type Payment, type PaymentOrder } from '../chain/payment.ts'
export { paymentOperation, ReplicatedLedger, type LedgerContext } from '../chain/replicated-ledger.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/chain.ts'
