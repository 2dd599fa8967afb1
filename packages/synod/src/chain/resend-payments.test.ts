import { expect, test } from 'vitest'
import { branch, LongestChainNetwork } from '../../test/fixtures/chains/longest-chain-network.ts'
import { resendPayments } from './resend-payments.ts'
import type { Payment } from './payment.ts'

// Goal: a pending payment reaches the other nodes although its broadcast was lost, and the traffic is bounded.
// Method: payments are put into one node's pool without a broadcast. A call of `resendPayments` sends them only if the
// oldest was already waiting at the previous call, so the first call sends nothing. `holds` gives a node blocks.

/** The first `count` payments of one payer. */
function payments(count: number): Payment[] {
  const order = { chain: 'genesis', from: 'payer', to: 'shop', amount: 1, expiry: 100, signature: new Uint8Array() }
  return Array.from({ length: count }, (_, i) => ({ ...order, sequence: i + 1 }))
}

test('waiting payments are sent again in order, a hundred at a time, to each peer in turn', () => {
  const network = new LongestChainNetwork(['a', 'b', 'c'])
  const node = network.node('a')
  for (const payment of payments(150)) node.chain.pool.take(payment)

  resendPayments(node)
  expect(network.queue).toEqual([])

  for (const to of ['b', 'c', 'b']) {
    resendPayments(node)
    const expected = payments(100).map((payment) => ({ from: 'a', to, message: { type: 'pay', payment } }))
    expect(network.queue.splice(0)).toEqual(expected)
  }
})

test('payments that a reorganization returned to the pool are sent again', () => {
  const network = new LongestChainNetwork(['a', 'b'])
  const node = network.node('a')
  // A block contains both payments, and is then replaced by a longer branch of two empty blocks.
  node.holds([{ id: 'paid', parent: 'genesis', producer: undefined, payments: payments(2) }])
  node.holds(branch('longer', 2))

  resendPayments(node)
  resendPayments(node)
  network.deliver()

  expect(network.node('b').state.pool.payments).toEqual(payments(2))
})

test('nothing is sent while blocks take payments from the pool', () => {
  const network = new LongestChainNetwork(['a', 'b'])
  const node = network.node('a')
  for (const payment of payments(2)) node.chain.pool.take(payment)

  resendPayments(node)
  // A block takes the first payment. So the one that is now the oldest was not the oldest at the previous call.
  node.holds([{ id: 'paid', parent: 'genesis', producer: undefined, payments: payments(1) }])
  resendPayments(node)

  expect(network.queue).toEqual([])
})
