import { describe, expect, test } from 'vitest'
import { newTree } from '../../../test/fixtures/bitcoin/easy-header-trees.ts'
import { hashOfText, hashText } from '../double-sha256.ts'
import { headerHash, readHeader, writeHeader } from './header.ts'
import { mainnet, networks } from './networks.ts'

// Goal: each network has its real genesis block, and hashes are written as Bitcoin's tools print them.

describe('the networks', () => {
  test.each([
    { name: 'mainnet', hash: '000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f' },
    { name: 'testnet3', hash: '000000000933ea01ad0ee984209779baaec3ced90fa3f408719526f8d77f4943' },
    { name: 'testnet4', hash: '00000000da84f2bafbbc53dee25a72ae507ff4914b867c565be350b0da8bf043' },
    { name: 'signet', hash: '00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6' },
    { name: 'regtest', hash: '0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206' },
  ])('$name has the expected genesis block', ({ name, hash }) => {
    const network = networks.find((candidate) => candidate.name === name) ?? mainnet
    const header = writeHeader(network.genesis)
    expect(headerHash(header)).toBe(hash)
    expect(readHeader(header)).toEqual(network.genesis)
    expect(newTree(network).best).toMatchObject({ height: 0, parent: undefined })
  })

  test('a hash is written with its last byte first', () => {
    const text = '000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f'
    expect(hashText(hashOfText(text))).toBe(text)
    // In memory, a hash is a list of 32-bit words. The first has the text's last four bytes, in reverse order.
    expect(hashOfText(text)[0]).toBe(0x6fe28c0a)
  })
})
