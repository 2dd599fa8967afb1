import { expect, test } from 'vitest'
import { ChainSession } from './session.ts'

// Goal: the `status` command of `synod chain dev` calls two chains the same only if they are.
// Method: nodes that are never started, with made-up chains.

/** Returns what `status` prints for nodes that have two blocks each. `heads` has the ID of each node's last block. */
async function statusOf(heads: Readonly<Record<string, string>>): Promise<string[]> {
  const lines: string[] = []
  const session = new ChainSession(Object.keys(heads), {
    keys: new Map(),
    accounts: [],
    print: (line) => void lines.push(line),
    startJoiner: async () => undefined,
  })
  // `member.node` is a getter for the running protocol. Replace it with the two fields that `status` reads.
  const twoBlocks = [{}, {}]
  for (const [id, member] of session.members)
    Object.defineProperty(member, 'node', { value: { chain: { head: heads[id] }, state: { applied: twoBlocks } } })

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
