import { joinBytes, sha256, type Digest } from '../core/index.ts'
import { digestBytes } from './bytes.ts'

const leafPrefix = 0
const innerNodePrefix = 1

/**
 * Computes a Merkle root as in RFC 6962 §2.1. Leaves and inner nodes are hashed with different prefixes, so an inner
 * node cannot be mistaken for a leaf. An unpaired leaf is not duplicated, so different lists have different roots.
 * Bitcoin's trees lack both protections.
 */
export function merkleRoot(leaves: readonly Uint8Array[]): Digest {
  const [first] = leaves
  if (first === undefined) return sha256(new Uint8Array())
  if (leaves.length === 1) return sha256(prefixed(leafPrefix, first))

  // The left subtree gets the largest power of two that is less than the number of leaves.
  let leftSize = 1
  while (leftSize * 2 < leaves.length) leftSize *= 2

  const leftRoot = digestBytes(merkleRoot(leaves.slice(0, leftSize)))
  const rightRoot = digestBytes(merkleRoot(leaves.slice(leftSize)))
  return sha256(prefixed(innerNodePrefix, leftRoot, rightRoot))
}

function prefixed(prefix: number, ...parts: readonly Uint8Array[]): Uint8Array {
  return joinBytes([Uint8Array.of(prefix), ...parts])
}
