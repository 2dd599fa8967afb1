import { expect, test } from 'vitest'
import { branch, LongestChainNetwork } from '../../test/fixtures/chains/longest-chain-network.ts'

// Goal: a node fetches a branch of any length, with a number of requests that is proportional to that length.
// Method: nodes that follow the longest chain, with ten blocks in a response, on a network that counts requests.
//
// `branch('b', 100)` is the blocks b1 to b100, on top of the genesis block or of the parent that is given. `holds`
// gives a node blocks without any message. `announce(from, to)` sends a node's head, and `deliver` delivers all
// messages, or the given number. A block is "early" at a node that drops it for now, as it would one from the future.

const limits = { responseBlocksMax: 10 }

test('a fork heals although no single response moves the head', () => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  network.node('a').holds(branch('a', 95))
  network.node('b').holds(branch('b', 100))

  network.announce('b', 'a')
  network.deliver()

  expect(network.node('a').chain.head).toBe('b100')
  expect(network.requests).toBe(10)
})

test('a download passes the blocks that the node already has', () => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  const common = branch('common', 200)
  network.node('a').holds([...common, ...branch('a', 70, 'common200')])
  network.node('b').holds([...common, ...branch('b', 80, 'common200')])

  // a's request lists some of its own blocks, at distances from its head that double. The two nearest to the fork are
  // at heights 207 and 143. b has only the latter and starts there, so its first five responses bring nothing new.
  network.announce('b', 'a')
  network.deliver()

  expect(network.node('a').chain.head).toBe('b80')
})

test('a download resumes after a lost message, also with another peer', () => {
  const network = new LongestChainNetwork(['a', 'b', 'c'], limits)
  network.node('a').holds(branch('a', 95))
  for (const id of ['b', 'c']) network.node(id).holds(branch('b', 100))

  network.announce('b', 'a')
  // Deliver the announcement and five requests with their responses, and lose the sixth request.
  network.deliver(1 + 2 * 5)
  network.queue.length = 0
  network.announce('c', 'a')
  network.deliver()

  expect(network.node('a').chain.head).toBe('b100')
  expect(network.requests).toBe(10)
})

test('announcements during a download do not start parallel downloads', () => {
  const peers = ['b', 'c', 'd']
  const network = new LongestChainNetwork(['a', ...peers], limits)
  for (const id of peers) network.node(id).holds(branch('b', 1000))

  let announcements = 0
  while (network.node('a').chain.head !== 'b1000' && announcements < 1000) {
    for (const id of peers) network.announce(id, 'a')
    announcements += peers.length
    // Let the download advance by a part of its length before the next announcements.
    network.deliver(60)
  }

  // One download takes 100 requests, and each announcement adds one.
  expect(network.node('a').chain.head).toBe('b1000')
  expect(network.requests).toBeLessThanOrEqual(100 + announcements)
})

test.each(['early', 'invalid'] as const)('an %s block is not requested in a loop', (flaw) => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  network.node('b').holds(branch('b', 40))
  network.node('a')[flaw].add('b15')

  network.announce('b', 'a')
  network.deliver()

  expect(network.node('a').chain.head).toBe('b14')
  // The second response, b11 to b20, contains the flawed block, and no third is requested.
  expect(network.requests).toBe(2)
})

test('an early head is requested once for each announcement', () => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  network.node('b').holds(branch('b', 1))
  network.node('a').early.add('b1')

  network.announce('b', 'a')
  network.deliver()
  expect(network.requests).toBe(1)

  network.node('a').early.clear()
  network.announce('b', 'a')
  network.deliver()
  expect(network.node('a').chain.head).toBe('b1')
})

test('a block that never connects is not requested in a loop', () => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  const blocks = branch('foreign', 1, 'another genesis')

  // b sends the block three times. Only the first copy makes a ask for the missing parent.
  for (let response = 0; response < 3; response++) {
    network.queue.push({ from: 'b', to: 'a', message: { type: 'blocks', blocks, wanted: 'foreign1' } })
    network.deliver()
  }

  expect(network.requests).toBe(1)
})

test('a node does not walk a long abandoned branch for each request', () => {
  const network = new LongestChainNetwork(['a', 'b'], limits)
  // b abandons the branch that it has announced, which is longer than the 1,000 blocks that it will walk back.
  network.node('b').holds(branch('old', 1500))
  network.announce('b', 'a')
  network.node('b').holds(branch('new', 1501))

  network.deliver()
  // b has not responded, so a has not asked again.
  expect(network.requests).toBe(1)

  network.announce('b', 'a')
  network.deliver()
  expect(network.node('a').chain.head).toBe('new1501')
})
