import { expect, test } from 'vitest'
import { ChainSession } from './session.ts'

// Goal: `status` calls two chains the same only if they are. Method: members with made-up chains, without processes.

/** Returns what `status` prints for nodes that have two blocks each, with these heads. */
async function statusOf(heads: Readonly<Record<string, string>>): Promise<string[]> {
  const lines: string[] = []
  const session = new ChainSession(Object.keys(heads), {
    keys: new Map(),
    accounts: [],
    print: (line) => void lines.push(line),
    startJoiner: async () => undefined,
  })
  for (const [id, member] of session.members)
    Object.defineProperty(member, 'node', { value: { chain: { head: heads[id] }, state: { applied: [{}, {}] } } })

  await session.execute('status')
  return lines
}

test('two chains of the same length are told apart', async () => {
  expect(await statusOf({ a: 'x', b: 'x', c: 'y', d: 'y' })).toEqual([
    '2 blocks, 0 of them decided at a, b',
    '2 blocks, 0 of them decided at c, d',
  ])
})

test('two chains with the same head are called the same', async () => {
  expect(await statusOf({ a: 'x', b: 'x' })).toEqual(['2 blocks, 0 of them decided: the same at a, b'])
})
