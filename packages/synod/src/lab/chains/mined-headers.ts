import { present } from '../../core/index.ts'
import { DoubleSha256, hashOfText, isAtMost } from '../../chain/double-sha256.ts'
import { readHeader, requiredBits, writeHeader } from '../../chain/bitcoin/index.ts'
import type { AcceptedHeader, Header, HeaderTree, Network } from '../../chain/bitcoin/index.ts'
import { targetOf } from '../../chain/index.ts'

/** Returns a copy of the network in which a block takes about two hashes to mine. */
export function easilyMined(network: Network): Network {
  const limit = 0x207fffff
  return { ...network, limit, genesis: readHeader(mined({ ...network.genesis, bits: limit })) }
}

/** Mines an 80-byte header after `parent`, with real proof of work. It is valid unless `changes` make it invalid. */
export function mineAfter(tree: HeaderTree, parent: AcceptedHeader, changes: Partial<Header> = {}): Uint8Array {
  const time = changes.time ?? parent.time + 600
  const bits = present(requiredBits(tree.network, parent, time), 'the tree has the whole period')
  const previous = tree.hashOf(parent)
  return mined({ version: 4, previous, merkleRoot: '0'.repeat(64), time, bits, nonce: 0, ...changes })
}

/** Serializes the header with the first nonce that meets its target. */
function mined(header: Header): Uint8Array {
  const hasher = new DoubleSha256()
  const target = hashOfText((targetOf(header.bits) ?? 0n).toString(16).padStart(64, '0'))
  const bytes = writeHeader(header)
  let { nonce } = header
  hasher.header(bytes)
  while (!isAtMost(hasher.hash, target)) hasher.nonce(++nonce)
  new DataView(bytes.buffer).setUint32(76, nonce, true)
  return bytes
}
