import { isNodeId, sha256, Writer, type Digest, type NodeId, type Reader, type Signs } from '../core/index.ts'

/** An unsigned payment. Each account is named after the node whose key signs its payments. */
export interface PaymentOrder {
  /** The ID of the chain on which the payment is valid. This prevents replay on other chains. */
  readonly chain: string
  readonly from: NodeId
  readonly to: NodeId
  readonly amount: number
  /** The payment's number. An account's payments are numbered from 1 without gaps, which prevents replay. */
  readonly sequence: number
  /** The highest block height at which the payment may be included. */
  readonly expiry: number
}

/** A payment order with the payer's signature. */
export interface Payment extends PaymentOrder {
  readonly signature: Uint8Array
}

/** Hashes the signed bytes. The signature is excluded, so signing again does not create a second payment. */
export function paymentId(order: PaymentOrder): Digest {
  return sha256(statementOf(order))
}

/** Signs a payment order with the payer's key. */
export function signPayment(order: PaymentOrder, signer: Pick<Signs, 'sign'>): Payment {
  return { ...order, signature: signer.sign(statementOf(order)) }
}

/** Whether the payment is well-formed and signed by its account. The ledger checks the balance. */
export function isSound(payment: Payment, verifier: Pick<Signs, 'verify'>): boolean {
  const { from, to, amount, sequence, expiry, signature } = payment
  return (
    isNodeId(from) &&
    isNodeId(to) &&
    [amount, sequence, expiry].every((number) => Number.isSafeInteger(number) && number > 0) &&
    verifier.verify(from, statementOf(payment), signature)
  )
}

export function writePayment(payment: Payment, out: Writer): void {
  writeOrder(payment, out)
  out.bytes(payment.signature)
}

/** Throws `Malformed` if the bytes are not a payment. */
export function readPayment(input: Reader): Payment {
  return {
    chain: input.text(),
    from: input.text(),
    to: input.text(),
    amount: input.u53(),
    sequence: input.u53(),
    expiry: input.u53(),
    signature: input.bytes().slice(),
  }
}

function writeOrder({ chain, from, to, amount, sequence, expiry }: PaymentOrder, out: Writer): void {
  out.text(chain)
  out.text(from)
  out.text(to)
  out.u53(amount)
  out.u53(sequence)
  out.u53(expiry)
}

/** The bytes that the payer signs. The prefix keeps the signature from being valid for anything but a payment. */
function statementOf(order: PaymentOrder): Uint8Array {
  const out = new Writer(128)
  out.text('synod payment')
  writeOrder(order, out)
  return out.written
}
