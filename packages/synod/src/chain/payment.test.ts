import { expect, test } from 'vitest'
import { Reader, Writer } from '../core/index.ts'
import { VirtualSignatures } from '../simulator/index.ts'
import { isSound, paymentId, readPayment, signPayment, writePayment, type PaymentOrder } from './payment.ts'

// Goal: a payment is valid only exactly as its payer signed it. Method: modifications of one valid payment.

const signatures = new VirtualSignatures()
/** `port(name)` signs as that account, and verifies the signatures of all. This one only verifies. */
const verifier = signatures.port('')
const order: PaymentOrder = { chain: 'x', from: 'alice', to: 'bob', amount: 4, sequence: 1, expiry: 9 }
const payment = signPayment(order, signatures.port('alice'))

test('pitfall M22: a payment ID does not depend on the signature', () => {
  expect(paymentId({ ...payment, signature: new Uint8Array(64) } as PaymentOrder)).toBe(paymentId(order))
})

test('a payment is decoded as it was encoded, with no bytes left over', () => {
  const out = new Writer()
  writePayment(payment, out)

  const input = new Reader(out.written.slice())

  expect(readPayment(input)).toEqual(payment)
  // This throws if bytes are left.
  input.done()
})

test('the signature covers every field', () => {
  expect(isSound(payment, verifier)).toBe(true)

  const changes: Partial<PaymentOrder>[] = [
    { chain: 'y' },
    { from: 'carol' },
    { to: 'carol' },
    { amount: 5 },
    { sequence: 2 },
    { expiry: 10 },
  ]

  for (const change of changes) expect(isSound({ ...payment, ...change }, verifier), JSON.stringify(change)).toBe(false)
})

test("a payment that another account's key has signed is rejected", () => {
  const signedByReceiver = signPayment({ ...order, amount: 7 }, signatures.port('bob'))

  expect(isSound(signedByReceiver, verifier)).toBe(false)
})

test('a malformed order is rejected even if it is signed', () => {
  // Neither '' nor 'constructor' is a valid node ID.
  for (const change of [{ amount: 0 }, { amount: 0.5 }, { sequence: 0 }, { to: '' }, { to: 'constructor' }]) {
    const signed = { ...order, ...change }
    // A fractional amount cannot be encoded, so sign the amount rounded up.
    const amount = Math.ceil(signed.amount)
    const { signature } = signPayment({ ...signed, amount }, signatures.port('alice'))

    expect(isSound({ ...signed, signature }, verifier), JSON.stringify(change)).toBe(false)
  }
})
