import { expect, test, vi } from 'vitest'
import { Chain, initialChain, type ChainBlock } from './chain.ts'
import { onExchange, type Exchanges } from './exchange.ts'

// Goal: a request returns the blocks that the requester needs next, at a cost independent of the chain's length.
// Method: scripted requests against a chain with a side branch, counting block lookups.

type Block = ChainBlock

const length = 2000
const rules = { reward: 0, maturity: 1, orphansMax: 0, poolMax: 1, derive: () => ({}) }

function block(id: string, parent: string): Block {
  return { id, parent, producer: undefined, payments: [] }
}

/**
 * The main chain is 0, 1, 2 and so on. A side branch, b1 to b3, forks from block 1990. `ask` requests a block, given
 * some that the requester knows, and returns the IDs in the response.
 */
function responder(): { chain: Chain<Block, object>; ask: (wanted: string, known: string[]) => string[] } {
  const state = initialChain(block('0', ''), {}, {})
  const chain = new Chain<Block, object>(() => state, rules)
  for (let i = 1; i <= length; i++) chain.tree.add(block(`${i}`, `${i - 1}`))
  chain.tree.add(block('b1', '1990'))
  chain.tree.add(block('b2', 'b1'))
  chain.tree.add(block('b3', 'b2'))
  chain.moveTo(`${length}`)

  const sent: string[] = []
  const env = {
    sendAhead: (_to: string, { blocks }: { blocks: readonly Block[] }) => void sent.push(...blocks.map(({ id }) => id)),
  }
  const node = { chain, env, state, nodes: [] } as unknown as Exchanges<Block, object>

  const ask = (wanted: string, known: string[]): string[] => {
    onExchange(node, { type: 'ask', wanted, known }, 'asker')
    return sent.splice(0)
  }
  return { chain, ask }
}

function range(from: number, to: number): string[] {
  return Array.from({ length: to - from + 1 }, (_, i) => `${from + i}`)
}

test('a response starts after the newest common block, and has at most 100 blocks', () => {
  const { ask } = responder()

  expect(ask('2000', ['0'])).toEqual(range(1, 100))
  expect(ask('2000', ['950', '949', '0'])).toEqual(range(951, 1050))
  expect(ask('1999', ['1996', '0'])).toEqual(['1997', '1998', '1999'])
})

test('the wanted block or the known ones may be on a side branch', () => {
  const { ask } = responder()

  expect(ask('b3', ['1988', '0'])).toEqual(['1989', '1990', 'b1', 'b2', 'b3'])
  expect(ask('b3', ['2000', '1988', '0'])).toEqual(['b1', 'b2', 'b3'])
  expect(ask('b3', ['b2', '1990', '0'])).toEqual(['b3'])
  expect(ask('2000', ['b3', 'b2', '1990', '0'])).toEqual(range(1991, 2000))
})

test('nothing is sent if the requester has the wanted block, or the responder lacks it', () => {
  const { ask } = responder()

  expect(ask('1990', ['1990', '0'])).toEqual([])
  expect(ask('unknown', ['0'])).toEqual([])
})

test('responding does not traverse the whole chain', () => {
  const { chain, ask } = responder()
  const lookUps = vi.spyOn(chain.tree, 'get')

  expect(ask('2000', ['0'])).toHaveLength(100)
  expect(lookUps.mock.calls.length).toBeLessThan(200)
})
