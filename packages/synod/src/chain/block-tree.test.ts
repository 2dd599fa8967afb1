import { describe, expect, test } from 'vitest'
import { block, newChain } from '../../test/fixtures/chains/small-chain.ts'

// Goal: the tree of known blocks copes with blocks that arrive out of order or are invalid, and can be pruned.
// Method: scripted blocks, made by `block(id, parent)`. The genesis block is `g`.

describe('the tree', () => {
  test('pitfall M18: keeps a bounded number of orphans, and connects them when their parent arrives', () => {
    const { state, chain } = newChain()

    // An orphan is a block whose parent is unknown. Only four are kept, so the first to arrive is dropped.
    // `add` returns the blocks that it has connected to the tree.
    const orphans = [block('6', '5'), block('5', '4'), block('4', '3'), block('3', '2'), block('2', '1')]
    for (const orphan of orphans) expect(chain.tree.add(orphan)).toEqual([])
    expect(state.tree.orphans.map(({ id }) => id)).toEqual(['5', '4', '3', '2'])

    const connected = chain.tree.add(block('1', 'g'))
    expect(connected.map((entry) => entry.block.id)).toEqual(['1', '2', '3', '4', '5'])
    expect(connected.map((entry) => entry.height)).toEqual([1, 2, 3, 4, 5])
    expect(state.tree.orphans).toEqual([])

    // A duplicate connects nothing.
    expect(chain.tree.add(block('1', 'g'))).toEqual([])
  })

  test('remembers an invalid block, and rejects its descendants', () => {
    const { chain } = newChain()

    // The rules of this chain reject every block by the producer `byzantine`.
    expect(chain.tree.add(block('1', 'g', [], 'byzantine'))).toEqual([])
    expect(chain.tree.add(block('2', '1'))).toEqual([])
    // Neither was connected, but both count as known, so that they are not requested again.
    expect(chain.tree.has('1')).toBe(true)
    expect(chain.tree.has('2')).toBe(true)
  })

  test('prunes blocks that do not descend from a final block', () => {
    const { state, chain } = newChain()
    // Blocks 2 and 3 are both children of block 1.
    for (const newBlock of [block('1', 'g'), block('1a', 'g'), block('2a', '1a'), block('2', '1'), block('3', '1')])
      chain.tree.add(newBlock)

    chain.tree.prune('1')

    expect(Object.keys(state.tree.entries).toSorted()).toEqual(['1', '2', '3'])
  })
})
