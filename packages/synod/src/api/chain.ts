/**
 * Signed payments, and a ledger that runs as a replicated state machine. Bitcoin's formats are in `synod/bitcoin`.
 *
 * @module
 */
export { signPayment, type Payment, type PaymentOrder } from '../chain/payment.ts'
export { paymentOperation, ReplicatedLedger, type LedgerContext } from '../chain/replicated-ledger.ts'
