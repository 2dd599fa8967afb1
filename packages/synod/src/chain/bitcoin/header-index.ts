import { copyWords, hashOfText, hashText } from '../double-sha256.ts'
import type { AcceptedHeader } from './rules.ts'

/** A hash is stored as eight 32-bit words. */
export const hashWords = 8

/**
 * Stores the hashes of a `HeaderTree`'s headers, and finds a header by its hash.
 *
 * Most files hold hundreds of thousands of headers in one unbroken line, in which each is the child of the one before.
 * A map with a text key for each would be wasted on them. So the index has two stages:
 *
 * 1. While the headers form one line, there is no map. Following `parent` from `last` reaches every header.
 * 2. When a header arrives that is not a child of `last`, the tree calls `findAmongForks` to look for its parent. That
 *    builds the map while the line is still unbroken, and `add` keeps the map up to date from then on.
 */
export class HeaderIndex {
  /** The header that was added last. */
  last: AcceptedHeader
  /** The hashes, in the order in which their headers were added. A header's `place` is its position in that order. */
  private hashes: Int32Array = new Int32Array(hashWords * 16)
  private byHash: Map<string, AcceptedHeader> | undefined

  constructor(root: AcceptedHeader, hash: Int32Array) {
    this.last = root
    this.add(root, hash)
  }

  /** Adds a header, and copies its hash. Its parent must be `last`, or a result of `findAmongForks`. */
  add(header: AcceptedHeader, hash: Int32Array): void {
    const offset = hashWords * header.place
    if (offset === this.hashes.length) {
      const larger = new Int32Array(2 * this.hashes.length)
      larger.set(this.hashes)
      this.hashes = larger
    }

    copyWords(this.hashes, hash, hashWords, offset)
    this.byHash?.set(hashText(hash), header)
    this.last = header
  }

  /** Returns the hash of the header with this `place`, as text. */
  hashAt(place: number): string {
    return hashText(this.hashes.subarray(hashWords * place, hashWords * (place + 1)))
  }

  hasHash({ place }: AcceptedHeader, hash: Int32Array): boolean {
    for (let i = 0; i < hashWords; i++) if (hash[i] !== this.hashes[hashWords * place + i]) return false
    return true
  }

  /** Finds a header for a caller that will add no child to it, so no map is built. Without a map, it scans. */
  find(hash: string): AcceptedHeader | undefined {
    if (this.byHash !== undefined) return this.byHash.get(hash)

    const words = hashOfText(hash)
    let ancestor: AcceptedHeader | undefined = this.last
    while (ancestor !== undefined && !this.hasHash(ancestor, words)) ancestor = ancestor.parent
    return ancestor
  }

  /** Finds a header when a fork may be about to be added. It builds the map, unless the header is `last`. */
  findAmongForks(hash: Int32Array): AcceptedHeader | undefined {
    if (this.hasHash(this.last, hash)) return this.last

    this.byHash ??= this.buildMap()
    return this.byHash.get(hashText(hash))
  }

  private buildMap(): Map<string, AcceptedHeader> {
    const byHash = new Map<string, AcceptedHeader>()
    for (let header: AcceptedHeader | undefined = this.last; header !== undefined; header = header.parent)
      byHash.set(this.hashAt(header.place), header)
    return byHash
  }
}
