import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { addHeader, easyNetwork, newTree, now, tryToExtend } from '../../../test/fixtures/bitcoin/easy-header-trees.ts'
import { HeaderTree } from './header-tree.ts'

// Goal: a `HeaderTree` may start at a trusted header instead of the genesis block. It then skips only the rules for
// which it lacks the earlier headers or the height. `addHeader` mines and adds a valid header, and returns its bytes.
// `tryToExtend` adds one with the given fields, and returns the reason if it is rejected.

describe('a tree that begins with a later header', () => {
  // A chain that reaches into the second difficulty period, which starts at 2016. `headers[i]` has the height i + 1.
  const whole = newTree()
  const headers = Array.from({ length: 2040 }, () => addHeader(whole, { secondsLater: 300 }))

  // Without the start height, heights count from the start.
  test.each([
    { height: 1990, heightsKnown: true, bestHeight: 2040 },
    { height: undefined, heightsKnown: false, bestHeight: 50 },
  ])('accepts valid headers when the start height is $height', ({ height, heightsKnown, bestHeight }) => {
    const header = present(headers[1989], 'there is a header at height 1990')
    const start = height === undefined ? { header } : { header, height }

    const tree = new HeaderTree({ network: easyNetwork, now, start })
    for (const later of headers.slice(1990)) tree.add(later)

    expect(tree).toMatchObject({ fromGenesis: false, heightsKnown })
    expect(tree.best).toMatchObject({ height: bestHeight, bits: whole.best.bits })
  })

  test('checks targets whenever it has the blocks that determine them', () => {
    const header = present(headers[0], 'there are headers')
    const tree = new HeaderTree({ network: easyNetwork, now, start: { header, height: 1 } })
    const slightlyHarder = tree.best.bits - 1

    expect(tryToExtend(tree, { bits: slightlyHarder })).toBe('wrong-target')
  })
})

// BIP 94 forbids the first header of a difficulty period to be more than 600 seconds earlier than its parent.
test('BIP 94 counts periods from genesis, and does not apply if heights are unknown', () => {
  const network = { ...easyNetwork, bip94: true }
  const whole = newTree(network)
  const headers = Array.from({ length: 2016 }, () => addHeader(whole))
  // The header at height 2017 starts no period. But a tree that counted periods from its own first header, at height 1,
  // would believe so, and would reject it.
  headers.push(addHeader(whole, { secondsLater: -601 }))
  const header = present(headers[0], 'there are headers')

  for (const start of [{ header }, { header, height: 1 }]) {
    const tree = new HeaderTree({ network, now: whole.best.time, start })
    for (const later of headers) tree.add(later)
    expect(tree.size).toBe(2017)
  }
})
