import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { chainOptions, headOf, startProducers } from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'
import { Reader } from '../../core/index.ts'
import { delegatedProofOfStakeCodec } from './codec.ts'
import type { Durable } from './messages.ts'

// Goal: a journal that an earlier release has written still leads to the same chain. Method: start a node on a journal
// that such a release wrote. Its chain has forks, and handovers: changes of the elected producers.

test.each([
  { release: '467ed4c1', rules: 'earlier', file: 'stored-chain.json' },
  { release: '0.2.0', rules: 'safe', file: 'stored-safe-chain.json' },
])('a chain that $release has stored, with the $rules election rules, opens at the same head', ({ file }) => {
  // The file has the name of a `node`, its journal `records`, and the state that they led to: the chain's `head`, the
  // number of `decided` blocks, and the `schedule` of producers.
  const stored = JSON.parse(readFileSync(new URL(`testdata/${file}`, import.meta.url), 'utf8'))

  // These must be the stored chain's own settings, because they determine its genesis block. Each letter is a node.
  const stakes = { a: 3, b: 2, e: 2, f: 1 }
  const initialProducers = 'abcd'
  const allNodes = 'abcdef'
  const world = startProducers(allNodes, chainOptions(initialProducers, stakes))

  // Replace the node's journal with the stored one.
  world.crash(stored.node)
  const disk = world.disk(stored.node) as Durable[]
  disk.length = 0
  for (const base64 of stored.records) {
    const reader = new Reader(Buffer.from(base64, 'base64'))
    disk.push(delegatedProofOfStakeCodec.readRecord(reader))
  }
  world.start(stored.node)

  const node = world.node(stored.node)
  expect(node.chain.head).toBe(stored.head)
  expect(node.state.decided).toHaveLength(stored.decided)
  expect(headOf(node).schedule).toEqual(stored.schedule)
  // The start has appended no record, so a downgrade remains possible.
  expect(disk, 'it writes nothing that the earlier release cannot read').toHaveLength(stored.records.length)
})
