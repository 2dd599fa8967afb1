import { readWords, recognizeInAllCopies, SynodError } from '../../core/index.ts'
import { DoubleSha256, hashOfText, hashText, isAtMost } from '../double-sha256.ts'
import { targetOf, workOf } from '../target.ts'
import { offsets, readBits, readTime, readVersion, writeHeader } from './header.ts'
import { hashWords, HeaderIndex } from './header-index.ts'
import type { Network } from './networks.ts'
import { isAfterMedian, periodBlocks, requiredBits } from './rules.ts'
import type { AcceptedHeader } from './rules.ts'

/** The reason why a header is invalid. */
export type HeaderProblem =
  | { readonly code: 'unknown-parent'; readonly previous: string }
  | { readonly code: 'no-proof-of-work' }
  | { readonly code: 'wrong-target'; readonly expected: number | undefined }
  | { readonly code: 'too-early' }
  | { readonly code: 'in-the-future' }
  | { readonly code: 'old-version' }

/**
 * Thrown for a header that violates Bitcoin's consensus rules. After the code `unknown-parent`, the header can be added
 * again once its parent has been added.
 */
export class InvalidHeader extends SynodError<HeaderProblem> {
  static {
    recognizeInAllCopies(this, 'InvalidHeader')
  }

  override readonly name = 'InvalidHeader'
}

/** Options for `HeaderTree`. */
export interface TreeOptions {
  readonly network: Network
  /** The current time, in seconds since the Unix epoch. Headers more than two hours ahead of it are rejected. */
  readonly now: number
  /** The trusted header at the root of the tree. Default: the network's genesis block. */
  readonly start?: {
    readonly header: Uint8Array
    /** The header's height. Without it, each header's own target is accepted as the required one. */
    readonly height?: number
  }
}

/** A proof-of-work target, decoded from its compact form, `bits`. */
interface Difficulty {
  readonly bits: number
  /** The target as 32-bit words. A header is valid only if its hash is at most this number. */
  readonly target: Int32Array
  /** The expected number of hashes that it takes to meet the target. */
  readonly work: bigint
}

/** How far a miner's clock may be ahead, in seconds. */
const futureMax = 7200
/** No height requires a header version above this one. */
const newestVersion = 4
/** BIP 94: how much earlier than its parent the first block of a difficulty period may be, in seconds. */
const timewarpMax = 600

/**
 * A tree of validated Bitcoin headers, including all forks. `best` is the tip of the chain with the most work. If two
 * chains have equal work, the one that was added first wins.
 *
 * The tree keeps an `AcceptedHeader` for each header. Its `bits` are its proof-of-work target in compact form, its
 * `work` is the total from the root up to it, and its `place` is the number of headers that were added before it.
 *
 * Files hold hundreds of thousands of headers, so the hashes of the header that is being added and of its parent are
 * kept in reused buffers.
 */
export class HeaderTree {
  readonly network: Network
  /** The root of the tree. It is trusted, and only its proof of work is checked. */
  readonly start: AcceptedHeader
  /** Whether the tree starts at the genesis block, so that all rules were checked from the beginning. */
  readonly fromGenesis: boolean
  /** False if the root's height is unknown. Heights then count from the root, and rules that need them are skipped. */
  readonly heightsKnown: boolean
  best: AcceptedHeader
  /** The number of headers in the tree. */
  size = 0
  private readonly now: number
  /** Finds headers by hash. Its `findAmongForks` searches all branches, and may first have to build a large map. */
  private readonly headers: HeaderIndex
  /** `hasher.header(bytes)` hashes a header, and leaves the result in `hasher.hash`. */
  private readonly hasher = new DoubleSha256()
  /** A reusable buffer for the parent hash of the header that is being added. */
  private readonly parentHashWords = new Int32Array(hashWords)
  /** Caches the decoded form of the last `bits`, which seldom changes. */
  private difficulty: Difficulty = { bits: 0, target: new Int32Array(hashWords), work: 0n }

  constructor({ network, now, start }: TreeOptions) {
    const genesis = writeHeader(network.genesis)
    const header = start?.header ?? genesis
    this.network = network
    this.now = now
    this.fromGenesis = header.every((byte, i) => byte === genesis[i])
    this.heightsKnown = this.fromGenesis || start?.height !== undefined

    this.hasher.header(header)
    const time = readTime(header)
    const bits = readBits(header)
    const work = this.checkWork(this.hasher.hash, bits)

    const height = this.fromGenesis ? 0 : (start?.height ?? 0)
    this.start = { parent: undefined, place: 0, height, time, bits, work }
    this.best = this.start
    this.headers = new HeaderIndex(this.start, this.hasher.hash)
    this.size++
  }

  /** Validates and adds the 80-byte header at offset `from`, or throws `InvalidHeader`. Duplicates are not added. */
  add(bytes: Uint8Array, from = 0): AcceptedHeader {
    const { hasher, headers, parentHashWords } = this
    readWords(parentHashWords, bytes, from + offsets.previous, hashWords)
    hasher.header(bytes, from)

    // Usually the parent is the header that was added last. Otherwise this header is a duplicate, or is on a fork.
    let parent = headers.last
    if (!headers.hasHash(parent, parentHashWords)) {
      const duplicate = headers.findAmongForks(hasher.hash)
      if (duplicate !== undefined) return duplicate
      parent = this.lookUpParent(parentHashWords)
    }

    const time = readTime(bytes, from)
    const bits = readBits(bytes, from)
    this.checkRules(parent, { time, bits, version: readVersion(bytes, from) })
    const work = this.checkWork(hasher.hash, bits)

    const header = { parent, place: this.size, height: parent.height + 1, time, bits, work: parent.work + work }
    headers.add(header, hasher.hash)
    this.size++
    if (header.work > this.best.work) this.best = header
    return header
  }

  /** Returns the parent with this hash, or throws if the tree does not have it. */
  private lookUpParent(hash: Int32Array): AcceptedHeader {
    const parent = this.headers.findAmongForks(hash)
    if (parent !== undefined) return parent

    const previous = hashText(hash)
    throw new InvalidHeader(`its parent ${previous} is missing`, { code: 'unknown-parent', previous })
  }

  /** Returns the header with this hash, or undefined if it is not in the tree. */
  find(hash: string): AcceptedHeader | undefined {
    return this.headers.find(hash)
  }

  hashOf({ place }: AcceptedHeader): string {
    return this.headers.hashAt(place)
  }

  /** Whether the header is part of the chain that ends with `best`. */
  isOnBestChain(header: AcceptedHeader): boolean {
    let ancestor: AcceptedHeader | undefined = this.best
    while (ancestor !== undefined && ancestor.height > header.height) ancestor = ancestor.parent
    return ancestor === header
  }

  /** Throws unless a child of `parent` may have this target, time and version. */
  private checkRules(
    parent: AcceptedHeader,
    { time, bits, version }: { readonly time: number; readonly bits: number; readonly version: number },
  ): void {
    const { network, fromGenesis, heightsKnown } = this
    const height = parent.height + 1

    const expected = heightsKnown ? requiredBits(network, parent, time) : undefined
    if (expected !== undefined && bits !== expected) {
      const message = `its target is ${hex(bits)}, but ${hex(expected)} is required`
      throw new InvalidHeader(message, { code: 'wrong-target', expected })
    }

    // Near a root other than the genesis block, some of the 11 previous blocks are unknown, and any time passes.
    if (!isAfterMedian(time, parent, fromGenesis))
      throw new InvalidHeader('it is not later than the median of the 11 blocks before it', { code: 'too-early' })

    // BIP 94 limits how far the time may go back between two difficulty periods, to prevent the "timewarp" attack.
    if (network.bip94 && heightsKnown && height % periodBlocks === 0 && time < parent.time - timewarpMax)
      throw new InvalidHeader('it starts a difficulty period more than ten minutes before its parent', {
        code: 'too-early',
      })

    if (time > this.now + futureMax)
      throw new InvalidHeader('it is more than two hours in the future', { code: 'in-the-future' })

    if (version >= newestVersion || !heightsKnown) return
    // The minimum version starts at 1, and rises by one at each of the network's `versionHeights`.
    const versionMin = 1 + network.versionHeights.filter((firstHeight) => height >= firstHeight).length
    if (version < versionMin)
      throw new InvalidHeader(`its version is ${version}, but at least ${versionMin} is required`, {
        code: 'old-version',
      })
  }

  /** Returns the work that `bits` stands for. Throws unless it is a valid target that the hash meets. */
  private checkWork(hash: Int32Array, bits: number): bigint {
    if (bits !== this.difficulty.bits) {
      // `network.limit` is the highest, and so the easiest, target that the network allows.
      const target = targetOf(bits)
      if (target === undefined || target > (targetOf(this.network.limit) ?? 0n))
        throw new InvalidHeader(`${hex(bits)} is not a valid target`, { code: 'wrong-target', expected: undefined })

      const targetAsHash = hashOfText(target.toString(16).padStart(64, '0'))
      this.difficulty = { bits, target: targetAsHash, work: workOf(target) }
    }

    if (isAtMost(hash, this.difficulty.target)) return this.difficulty.work
    const message = `its hash ${hashText(hash)} is above its target: no proof of work`
    throw new InvalidHeader(message, { code: 'no-proof-of-work' })
  }
}

function hex(bits: number): string {
  return `0x${bits.toString(16).padStart(8, '0')}`
}
