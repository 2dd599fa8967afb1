import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'rolldown'
import { afterAll, beforeAll, test } from 'vitest'
import { freePorts } from '../free-ports.ts'
import { founders, Network } from './network.ts'
import type { Report } from './node-messages.ts'

// @module-tag slow
// Its quicker twin is lab/chains/chain-suite.test.ts.

// Goal: each blockchain converges after a long partition, kills and a late joiner. Method: one process for each node,
// with real disks and sockets. Each step waits for a state of the chain, so a busy machine only slows the test down.

/** The length of each side's branch. A response has at most 4 blocks, so fetching a branch takes more than two. */
const forkLength = 10

const root = mkdtempSync(join(tmpdir(), 'synod-chains-'))
const program = join(root, 'node-process.mjs')

// A bundle starts with a fraction of the CPU time that the source needs.
beforeAll(async () => {
  await build({
    input: join(import.meta.dirname, 'node-process.ts'),
    platform: 'node',
    resolve: { conditionNames: ['@synod/source', 'node', 'import'] },
    output: { file: program, codeSplitting: false },
  })
})

afterAll(() => rmSync(root, { recursive: true }))

/** The number of blocks by which the shortest chain extends past the blocks that all chains share. */
function forkDepth(reports: readonly Report[]): number {
  const chains = reports.map(({ blocks }) => blocks)
  const shortest = Math.min(...chains.map(({ length }) => length))
  let shared = 0
  while (shared < shortest && new Set(chains.map((blocks) => blocks[shared])).size === 1) shared++
  return shortest - shared
}

test.concurrent.for(['proof-of-work', 'proof-of-stake', 'delegated-proof-of-stake'] as const)(
  '%s converges after a long partition, kills and a late joiner',
  { timeout: 400_000 },
  async (engine, { expect }) => {
    const firstPort = await freePorts(founders.length + 1)
    await using network = new Network({ engine, program, root, firstPort })
    await Promise.all(founders.map(async (node) => network.start(node)))
    await network.until('all have a block', founders, (all) => all.every(({ blocks }) => blocks.length > 0))

    // Alice spends her money on both sides of a partition, and one node is killed meanwhile.
    await network.cut(['a', 'b'], { unreachable: ['c', 'd'] })
    await network.cut(['c', 'd'], { unreachable: ['a', 'b'] })
    await network.spendAlicesMoney({ via: 'a', to: 'bob' })
    await network.spendAlicesMoney({ via: 'c', to: 'carol' })
    await network.kill('b')
    await network.start('b', { unreachable: ['c', 'd'] })

    // In a node's report, `paid` lists the accounts that have received alice's money on that node's chain.
    const sides = await network.until(
      'both sides have a long branch with a payment',
      ['a', 'c'],
      (both) => forkDepth(both) >= forkLength && both.every(({ paid }) => paid.length > 0),
    )
    expect(sides.map(({ paid }) => paid)).toEqual([['bob'], ['carol']])

    // The partition heals while one node is down, and a node with an empty disk joins.
    await network.kill('c')
    await network.cut(['a', 'b', 'd'], { unreachable: [] })
    await network.start('e')
    await network.until('the joiner has caught up', ['e'], (all) => all.every(({ paid }) => paid.length > 0))
    await network.start('c')

    // All nodes must decide the same block at a height that neither side had reached during the partition.
    const height = Math.max(...sides.map(({ blocks }) => blocks.length)) + 1
    const reports = await network.until('all have decided one block above the fork', [...founders, 'e'], (all) => {
      const blocksThere = new Set(all.map(({ blocks }) => blocks[height - 1]))
      return blocksThere.size === 1 && all.every(({ decided }) => decided >= height)
    })

    // Only one of the two payments survives, and it is the same on every node.
    const recipients = new Set(reports.map(({ paid }) => paid.join(' and ')))
    expect([...recipients]).toEqual([expect.stringMatching(/^(?:bob|carol)$/)])
  },
)
