import { present } from '../../core/index.ts'
import { DoubleSha256, hashOfText, hashText } from '../double-sha256.ts'

/** A Merkle root, and whether the tree contains duplicated nodes. */
export interface MerkleRoot {
  readonly root: string
  /**
   * Whether two siblings are equal. Bitcoin pairs the last node of an odd row with itself, so the lists [a, b, c] and
   * [a, b, c, c] have the same root (CVE-2012-2459). A valid block never repeats a transaction, so the second list must
   * be rejected.
   */
  readonly repeats: boolean
}

/** Computes the Merkle root of a nonempty list of transaction IDs: it hashes them in pairs until one hash is left. */
export function merkleRoot(ids: readonly string[]): MerkleRoot {
  const hasher = new DoubleSha256()
  let row = ids.map(hashOfText)
  let repeats = false

  while (row.length > 1) {
    const parents: Int32Array[] = []
    for (let i = 0; i < row.length; i += 2) {
      const left = present(row[i], 'the index is within the row')
      const right = row[i + 1]
      if (right !== undefined && isSame(left, right)) repeats = true

      hasher.pair(left, right ?? left)
      // The hasher reuses its buffer, so the result must be copied.
      parents.push(hasher.hash.slice())
    }
    row = parents
  }

  // An empty list has no tree, and gets a root of zeros.
  const [root = new Int32Array(8)] = row
  return { root: hashText(root), repeats }
}

/** Whether two hashes are equal. */
export function isSame(left: Int32Array, right: Int32Array): boolean {
  return left.every((word, i) => word === right[i])
}
