import { describe, expect, test } from 'vitest'
import { signPayment } from '../../src/chain/index.ts'
import { overlay, type NodeId } from '../../src/core/index.ts'
import { FounderWorld } from '../../src/lab/chains/founder-world.ts'
import * as work from '../../src/lab/proof-of-work/settings.ts'
import * as dpos from '../../src/protocols/delegated-proof-of-stake/index.ts'
import * as stake from '../../src/protocols/proof-of-stake/index.ts'
import { ProofOfWork, proofOfWorkCodec } from '../../src/protocols/proof-of-work/index.ts'
import { virtualMining } from '../../src/testing/virtual-mining.ts'

// Goal: the nodes of a blockchain store and compare the options that decide validity, and say why they wait.
// Method: nodes on simulated machines. With the option `isOld`, a node neither stores nor sends its rules, like 0.2.0.

interface TestOptions {
  readonly isOld?: boolean
}

const time = 1_700_000_000
const common = { blockInterval: 2000, maturity: 1 }

function asRelease<P extends object>(protocol: P, { isOld }: TestOptions): P {
  return isOld === true ? Object.assign(protocol, { sharedRules: undefined }) : protocol
}

function delegatedChain(nodes: readonly NodeId[]) {
  const genesis = { time, balances: {}, stakes: { a: 1 }, schedule: nodes }
  const options: dpos.DelegatedProofOfStakeOptions & TestOptions = {
    ...dpos.defaultDelegatedProofOfStakeOptions,
    ...common,
    genesis,
  }
  const codec = dpos.delegatedProofOfStakeCodec
  const chain = new FounderWorld({
    seed: 1,
    nodes,
    options,
    codec,
    make: (env, own) => asRelease(new dpos.DelegatedProofOfStake(env, nodes, own), own),
  })
  return Object.assign(chain, { genesis })
}

function stakeChain(nodes: readonly NodeId[]) {
  const genesis = { time, balances: {}, stakes: Object.fromEntries(nodes.map((id) => [id, 1_000_000])) }
  const options: stake.ProofOfStakeOptions & TestOptions = {
    ...stake.defaultProofOfStakeOptions,
    ...common,
    genesis,
    slotsPerEpoch: 2,
  }
  const chain = new FounderWorld({
    seed: 1,
    nodes,
    options,
    codec: stake.proofOfStakeCodec,
    make: (env, own) => asRelease(new stake.ProofOfStake(env, nodes, own), own),
  })
  return Object.assign(chain, { genesis })
}

function workChain(nodes: readonly NodeId[]) {
  const defaults = work.optionsOf(null, [])
  const options: typeof defaults & TestOptions = { ...defaults, maturity: 1, confirmations: 2, period: 4 }
  const chain = new FounderWorld({
    seed: 1,
    nodes,
    options,
    codec: proofOfWorkCodec,
    make: (env, own) => {
      const mining = virtualMining(env, { power: work.hashRateOf(null, nodes), date: () => env.date() })
      return asRelease(new ProofOfWork(overlay(env, mining), nodes, own), own)
    },
  })
  return Object.assign(chain, { genesis: options.genesis })
}

/** The tests of all three chains use only the parts that they have in common, so one type stands for all. */
type AnyChain = ReturnType<typeof delegatedChain>
const chains = [
  { name: 'delegated proof of stake', create: delegatedChain },
  { name: 'proof of stake', create: stakeChain as unknown as typeof delegatedChain },
  { name: 'proof of work', create: workChain as unknown as typeof delegatedChain },
]

/** Runs until the node has decided this many more blocks. */
function decide(chain: AnyChain, id: NodeId, count: number): void {
  chain.run(1, () => chain.host(id).phase !== 'opening')
  const { decided } = chain.host(id).protocol.state
  const target = decided.length + count
  expect(chain.run(100, () => decided.length >= target)).toBe(true)
}

/** Lets the only node, a, earn rewards and pay 100 of them to bob, in two payments. */
function spendRewards(chain: AnyChain): void {
  decide(chain, 'a', 5)
  chain.host('a').call((node) => {
    const order = { chain: node.chain.ledger.chain, from: 'a', to: 'bob', amount: 50, expiry: 1000 }
    for (const sequence of [1, 2]) expect(node.pay(signPayment({ ...order, sequence }, node.env))).toBe(true)
  })
  decide(chain, 'a', 12)
}

/** Restarts node a, and returns the message of its halt, if any. */
function restart(chain: Pick<AnyChain, 'run' | 'world' | 'start'>, changes: object = {}): string | undefined {
  chain.start('a', changes)
  chain.run(0.1)
  return chain.world.node('a').halted?.message
}

/** Returns what the node has reported after some block intervals. The runtime asks for its waits in the same way. */
function reportsAfter(
  chain: Pick<AnyChain, 'run' | 'reports'> & { host(id: NodeId): { reportWaits(): void } },
  intervals: number,
): string[] {
  for (let i = 0; i < intervals; i++) {
    chain.run(1)
    chain.host('a').reportWaits()
  }
  return chain.reports.get('a') ?? []
}

describe.each(chains)('$name', ({ create }) => {
  test('a peer with another reward is refused, and the chain begins once it is corrected', () => {
    const chain = create(['a', 'b'])

    chain.start('a')
    chain.start('b', { reward: 5, maturity: 7 })
    chain.run(10)

    expect(chain.host('b').phase).toBe('joining')
    expect(chain.reports.get('b')).toEqual([
      expect.stringContaining('is refused by a: `reward` is 50 on a, but 5 on b (also different: `maturity`)'),
    ])

    chain.start('b')
    decide(chain, 'b', 1)
  })

  test.each(['reward', 'maturity'])('a string is refused as the %s', (name) => {
    const chain = create(['a'])

    expect(() => restart(chain, { [name]: '50' })).toThrow(`The option \`${name}\` must be a number, but got "50"`)
  })

  test('a peer that sends no rules is accepted', () => {
    const chain = create(['a', 'b'])

    chain.start('a')
    chain.start('b', { isOld: true })

    decide(chain, 'a', 2)
    decide(chain, 'b', 2)

    const [firstOfA, firstOfB] = ['a', 'b'].map((id) => chain.host(id).protocol.state.decided[0])
    expect(firstOfA).toBe(firstOfB)
  })

  test('a restart with another reward is refused, but one with other local limits is not', () => {
    const chain = create(['a'])
    chain.start('a')
    decide(chain, 'a', 2)

    expect(restart(chain, { reward: 1 })).toContain('`reward` is 1 in the options, but 50 in the stored chain')
    expect(restart(chain, { poolMax: 5, orphansMax: 5, responseBlocksMax: 5 })).toBeUndefined()
  })

  test('a chain without stored rules records them only once its blocks are valid under them', () => {
    const chain = create(['a'])
    chain.start('a', { isOld: true })
    spendRewards(chain)
    const operations = new Set<string>()
    chain.world.onDisk = (_, operation) => operations.add(operation)

    expect(restart(chain, { reward: 1 })).toMatch(/do not fit the options: .*`reward`/)
    expect(restart(chain, { paymentsMax: 1 })).toContain('has 2 payments, but `paymentsMax` is 1')
    expect(restart(chain, { blockInterval: 600_000 })).toContain('`blockInterval` 600000')
    expect(restart(chain, { genesis: { ...chain.genesis, time: time - 1 } })).toContain('`genesis` describes the chain')
    expect([...operations]).not.toContain('write')

    expect(restart(chain)).toBeUndefined()
    expect([...operations]).toContain('write')
    expect(chain.host('a').protocol.chain.ledger.account('bob').balance).toBe(100)
    expect(restart(chain, { reward: 60 })).toContain('`reward` is 60 in the options, but 50 in the stored chain')
  })

  test('a healthy node reports nothing', () => {
    const chain = create(['a', 'b'])

    chain.start('a')
    chain.start('b')

    expect(reportsAfter(chain, 25)).toEqual([])
  })

  test('a founder names the member that it is waiting for, once', () => {
    const chain = create(['a', 'b'])

    chain.start('a')

    expect(reportsAfter(chain, 10)).toEqual([expect.stringContaining('b has not responded')])
  })

  test('a node says that its genesis is in the future, once', () => {
    const chain = create(['a'])

    chain.start('a', { genesis: { ...chain.genesis, time: time + 86_400 } })

    expect(reportsAfter(chain, 25)).toEqual([expect.stringMatching(/24 hours.*`genesis.time` \(1700086400\)/)])
  })
})

test('a host that stores no rules gets an error, and no endless loop, if a final block has become invalid', () => {
  const chain = delegatedChain(['a'])
  chain.start('a', { isOld: true })
  spendRewards(chain)
  chain.start('a', { isOld: true, reward: 1 })

  // The limit makes an endless loop fail this test, instead of hanging it.
  const blocks = chain.host('a').protocol.chain
  const moveTo = blocks.moveTo.bind(blocks)
  let moves = 0
  blocks.moveTo = (head) => {
    expect(++moves).toBeLessThan(100)
    return moveTo(head)
  }

  expect(() => chain.run(1)).toThrow('the final blocks are valid with this `reward` and `maturity`')
})

test.each(['safeElectionsFrom', 'readyProducersFrom'] as const)('%s can be set in a rolling restart', (name) => {
  const chain = delegatedChain(['a', 'b'])
  for (const id of ['a', 'b']) chain.start(id, { [name]: Infinity })
  decide(chain, 'a', 2)

  for (const id of ['a', 'b']) {
    chain.start(id, { [name]: 100 })
    decide(chain, id, 3)
  }

  expect(chain.host('a').protocol.state[name]).toBe(100)
})

test('a vote that is stored before the first block keeps the genesis from changing', () => {
  const chain = delegatedChain(['a'])
  const genesis = { ...chain.genesis, time: time + 86_400 }
  chain.start('a', { genesis })
  chain.run(1)

  chain.host('a').call((node) => node.elect(['a']))
  chain.run(1)

  expect(restart(chain)).toContain('`genesis.time` is 1700000000 in the options, but 1700086400 in the stored chain')
  expect(restart(chain, { genesis })).toBeUndefined()
})

test('a large genesis table is compared by its hash, whatever the order of its keys', () => {
  const chain = delegatedChain(['a'])
  const accounts = Array.from({ length: 1000 }, (_, i) => [`account${i}`, i] as const)
  const withBalances = (entries: typeof accounts) => ({
    genesis: { ...chain.genesis, balances: Object.fromEntries(entries) },
  })
  chain.start('a', withBalances(accounts))
  decide(chain, 'a', 1)

  expect(restart(chain, withBalances(accounts.toReversed()))).toBeUndefined()
  expect(restart(chain, withBalances(accounts.slice(1)))).toContain('`genesis.balances` is 999 entries with the hash')
})

test('a new proof-of-stake chain with an old genesis time says so once, and begins when that is corrected', () => {
  const chain = stakeChain(['a'])

  chain.start('a', { genesis: { ...chain.genesis, time: time - 3 * 86_400 } })

  expect(reportsAfter(chain, 25)).toEqual([expect.stringMatching(/`genesis.time` \(\d+\) is 3 days ago.*new chain/)])

  chain.start('a')
  expect(chain.run(20, () => chain.host('a').protocol.state.decided.length > 0)).toBe(true)
})

test('a validator that was away for too long asks for a checkpoint, and then for its block', () => {
  const chain = stakeChain(['a'])
  chain.start('a')
  chain.run(10)
  chain.world.kill('a')
  chain.run(10)

  chain.start('a', { absenceMax: 2 })
  expect(reportsAfter(chain, 5)).toEqual([expect.stringContaining('its newest block is more than `absenceMax` (2)')])

  chain.host('a').call((node) => node.trust({ epoch: 10, root: 'f'.repeat(64) }))
  expect(reportsAfter(chain, 5).slice(1)).toEqual([expect.stringContaining('waits for the block ffff')])
})

test('a chain without validators or producers says what it lacks', () => {
  const withoutStake = stakeChain(['a'])
  const withoutProducers = delegatedChain(['a'])

  withoutStake.start('a', { genesis: { ...withoutStake.genesis, stakes: {} } })
  withoutProducers.start('a', { genesis: { ...withoutProducers.genesis, schedule: [] } })

  expect(reportsAfter(withoutStake, 5)).toEqual([expect.stringContaining('`genesis.stakes`')])
  expect(reportsAfter(withoutProducers, 5)).toEqual([expect.stringContaining('`genesis.schedule`')])
})

test('a producer reports a stall of finality once, with the producer that is missing', () => {
  const chain = delegatedChain(['a', 'b'])
  chain.start('a')
  chain.start('b')
  decide(chain, 'a', 2)

  chain.world.kill('b')

  expect(reportsAfter(chain, 40)).toEqual([expect.stringMatching(/^waits for finality.*no recent block by b$/)])
})

test.each([
  { cause: 'a shorter interval', reason: /by "b" that is .* ahead/, changes: () => ({ blockInterval: 200 }) },
  {
    cause: 'another genesis',
    reason: /by "b" whose signature does not verify/,
    changes: ({ genesis }: AnyChain) => ({ genesis: { ...genesis, balances: { b: 1 } } }),
  },
])('a stalled node says why it drops the blocks of an old peer with $cause', ({ changes, reason }) => {
  const chain = delegatedChain(['a', 'b'])

  chain.start('a')
  chain.start('b', { isOld: true, ...changes(chain) })

  expect(reportsAfter(chain, 15)).toEqual([expect.stringMatching(reason)])
})

test('a producer that abstains says so', () => {
  const chain = delegatedChain(['a'])

  chain.start('a')
  chain.host('a').protocol.abstain()

  expect(reportsAfter(chain, 3)).toEqual([expect.stringContaining('`join.signs`')])
})

test('a miner reports that it finds no block', () => {
  const chain = workChain(['a'])

  chain.start('a', { genesis: { ...chain.genesis, bits: 0x1d00_ffff } })

  expect(reportsAfter(chain, 45)).toEqual([expect.stringContaining('none has followed height 0')])
})
