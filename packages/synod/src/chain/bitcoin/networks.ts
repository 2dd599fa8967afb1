import { bitsOf } from '../target.ts'
import type { Header } from './header.ts'

/** The parameters of a Bitcoin network that affect header and block validation. */
export interface Network {
  readonly name: 'mainnet' | 'testnet3' | 'testnet4' | 'signet' | 'regtest'
  /** The magic number that precedes each block in a block file. */
  readonly magic: number
  readonly genesis: Header
  /** The highest, and so easiest, proof-of-work target, in the compact form of a header's `bits`. */
  readonly limit: number
  /** Whether the target is adjusted every 2016 blocks. If false, it never changes. */
  readonly retargets: boolean
  /** Whether a block may have the highest target if it comes more than 20 minutes after its parent. */
  readonly easyAfterPause: boolean
  /**
   * Whether BIP 94 applies: a difficulty period may start at most 10 minutes before the previous one ended, and
   * retargeting uses the target of the period's first block.
   */
  readonly bip94: boolean
  /**
   * The heights from which block versions 2, 3 and 4 are required. From version 2, a block's first transaction (the
   * coinbase) must also contain the block's height.
   */
  readonly versionHeights: readonly [number, number, number]
}

/** The Merkle root of every genesis block except testnet4's. */
const usualMerkleRoot = '4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b'
/** A genesis block has no parent, and has zeros in place of its hash. */
const noParent = '0'.repeat(64)

/** The header of a network's first block. */
function genesis(fields: { time: number; bits: number; nonce: number; merkleRoot?: string }): Header {
  const { time, bits, nonce, merkleRoot = usualMerkleRoot } = fields
  return { version: 1, previous: noParent, merkleRoot, time, bits, nonce }
}

const defaults = {
  limit: bitsOf((1n << 224n) - 1n),
  retargets: true,
  easyAfterPause: false,
  bip94: false,
  versionHeights: [1, 1, 1],
} as const

/** The parameters of Bitcoin's main network. */
export const mainnet: Network = {
  ...defaults,
  name: 'mainnet',
  magic: 0xd9b4bef9,
  genesis: genesis({ time: 1_231_006_505, bits: 0x1d00ffff, nonce: 2_083_236_893 }),
  versionHeights: [227_931, 363_725, 388_381],
}

/** All supported networks. Signet's block signatures are not checked, so anyone can mine headers that pass. */
export const networks: readonly Network[] = [
  mainnet,
  {
    ...defaults,
    name: 'testnet3',
    magic: 0x0709110b,
    genesis: genesis({ time: 1_296_688_602, bits: 0x1d00ffff, nonce: 414_098_458 }),
    easyAfterPause: true,
    versionHeights: [21_111, 330_776, 581_885],
  },
  {
    ...defaults,
    name: 'testnet4',
    magic: 0x283f161c,
    genesis: genesis({
      time: 1_714_777_860,
      bits: 0x1d00ffff,
      nonce: 393_743_547,
      merkleRoot: '7aa0a7ae1e223414cb807e40cd57e667b718e42aaf9306db9102fe28912b7b4e',
    }),
    easyAfterPause: true,
    bip94: true,
  },
  {
    ...defaults,
    name: 'signet',
    magic: 0x40cf030a,
    genesis: genesis({ time: 1_598_918_400, bits: 0x1e0377ae, nonce: 52_613_770 }),
    limit: 0x1e0377ae,
  },
  {
    ...defaults,
    name: 'regtest',
    magic: 0xdab5bffa,
    genesis: genesis({ time: 1_296_688_602, bits: 0x207fffff, nonce: 2 }),
    limit: 0x207fffff,
    retargets: false,
  },
]
