import { present } from '../../core/index.ts'
import { DoubleSha256, hashOfText, isAtMost } from '../../chain/double-sha256.ts'
import { readHeader, requiredBits, writeHeader } from '../../chain/bitcoin/index.ts'
import type { AcceptedHeader, Header, HeaderTree, Network } from '../../chain/bitcoin/index.ts'
import { targetOf } from '../../chain/index.ts'

// Mines Bitcoin block headers with real but trivial proof of work, so that tests can make up valid and invalid chains.
// A header's hash must not exceed a target, which the header states in a compact form in its field `bits`.

/** The easiest target, in Bitcoin's compact encoding. About half of all hashes meet it. */
const easiestBits = 0x207fffff
const blockIntervalSeconds = 600
/** The position of the nonce in a serialized header. */
const nonceOffset = 76

/** Returns a copy of the network's parameters in which a block takes about two hashes to mine. */
export function easilyMined(network: Network): Network {
  const genesis = readHeader(mine({ ...network.genesis, bits: easiestBits }))
  return { ...network, limit: easiestBits, genesis }
}

/** Mines an 80-byte header after `parent`, with real proof of work. It is valid unless `changes` make it invalid. */
export function mineAfter(tree: HeaderTree, parent: AcceptedHeader, changes: Partial<Header> = {}): Uint8Array {
  const time = changes.time ?? parent.time + blockIntervalSeconds
  // The required target can depend on all headers since the last adjustment of the difficulty, called a period.
  const bits = present(requiredBits(tree.network, parent, time), 'the tree has the whole period')
  const previous = tree.hashOf(parent)
  return mine({ version: 4, previous, merkleRoot: '0'.repeat(64), time, bits, nonce: 0, ...changes })
}

/** Serializes the header with the first nonce that meets its target. */
function mine(header: Header): Uint8Array {
  // Convert the target to the form of a hash, so that the two can be compared. Invalid `bits` give the target 0.
  const targetHex = (targetOf(header.bits) ?? 0n).toString(16).padStart(64, '0')
  const target = hashOfText(targetHex)
  const bytes = writeHeader(header)

  // `hasher.header` hashes the whole header, and `hasher.nonce` hashes it again with another nonce. Both leave their
  // result in `hasher.hash`.
  const hasher = new DoubleSha256()
  let { nonce } = header
  hasher.header(bytes)
  while (!isAtMost(hasher.hash, target)) {
    nonce++
    hasher.nonce(nonce)
  }

  const littleEndian = true
  new DataView(bytes.buffer).setUint32(nonceOffset, nonce, littleEndian)
  return bytes
}
