import { Malformed } from '../../core/index.ts'
import { headerBytes } from '../double-sha256.ts'
import { openBlockFile } from './block-file.ts'
import type { BlockFile } from './block-file.ts'
import { checkBlock } from './block.ts'
import type { Block } from './block.ts'
import { withPosition, type FilePosition } from './file-position.ts'
import { headerHash, readHeader, writeHeader } from './header.ts'
import { HeaderTree } from './header-tree.ts'
import { LooseSegments, mostWorkFirst } from './loose-segments.ts'
import { mainnet, networks } from './networks.ts'
import type { Network } from './networks.ts'
import type { AcceptedHeader } from './rules.ts'
import { toWaitingBlock, WaitingBlocks, type WaitingBlock } from './waiting-blocks.ts'

/** Options for `ChainReader`. */
export interface ReaderOptions {
  /** The current time, in seconds since the Unix epoch. Headers more than two hours ahead of it are rejected. */
  readonly now: number
  /** The network. By default it is detected from the files' magic bytes or genesis block, or else is mainnet. */
  readonly network?: Network | undefined
  /** The height of the first header. Needed only if that is not the genesis block or its child. */
  readonly height?: number | undefined
  /** IDs of transactions to look for in the blocks. */
  readonly transactions?: readonly string[]
}

/** The location of a block among the segments that were read. */
export interface BlockLocation {
  /** One of the reader's `segments`. */
  readonly tree: HeaderTree
  readonly header: AcceptedHeader
  /** False if the block is on a fork with less work than the best chain. */
  readonly isOnBestChain: boolean
}

/** Where a header is in a header file. Such a file is an array of slots, one for each height, and some may be empty. */
interface HeaderSlot {
  /** The header's height, if its position in the file reveals that. */
  readonly height: number | undefined
  readonly position: FilePosition
  /** Whether empty slots precede the header. */
  readonly isAfterGap: boolean
}

/** A header that has been read from a header file, and added to `segment`. */
interface AddedHeader {
  readonly offset: number
  readonly segment: HeaderTree
  readonly height: number
}

/** The networks, by genesis block hash. */
const networksByGenesis = new Map(networks.map((network) => [headerHash(writeHeader(network.genesis)), network]))

/**
 * Reads files of Bitcoin headers or blocks, and validates their contents. Throws `InvalidHeader` or `InvalidBlock` for
 * the first invalid one, and `Malformed`, with the location, for a damaged file.
 *
 * Blocks may be in any order, as in Bitcoin Core's files, and header files may have empty slots, as Electrum's do. The
 * files may therefore hold several unconnected segments of the chain. Each segment is checked separately.
 *
 * A segment may contain forks, so it is held in a `HeaderTree`. The public fields therefore call it a `tree`. There are
 * two kinds of segments:
 *
 * - An _anchored_ segment has a start that no later file can change: the genesis block, or a header from a header file.
 *   New headers and blocks are added only to the latest anchored segment, the _growing_ one. A block whose parent is
 *   not in that segment _waits_, and is linked when the parent arrives.
 * - A _loose_ segment is built by `finish` from blocks that are still waiting. A later file may supply their missing
 *   parent, so each `finish` builds the loose segments anew.
 *
 * For example, after a file with blocks 1, 2, 5 and 6, the growing segment ends at block 2, and 5 and 6 form a loose
 * segment. If the next file has the blocks 3 and 4, the growing segment reaches block 6, and no loose one is left.
 */
export class ChainReader {
  /**
   * The main segment. It is the growing segment if there is one, and otherwise the loose segment with the most work.
   * Undefined until a header or block has been read.
   */
  tree: HeaderTree | undefined
  /** All segments, including `tree`. */
  segments: readonly HeaderTree[] = []
  /** The network given in the options or detected from the files. If undefined, mainnet is assumed. */
  network: Network | undefined
  /** Whether any file contained full blocks. */
  hasBlocks = false
  /** Whether any file contained only headers. */
  hasHeaders = false
  /** The number of blocks that are not connected to `tree`, because a block in between is missing. */
  waitingBlocks = 0
  private readonly options: ReaderOptions
  private readonly wantedTransactions: ReadonlySet<string>
  /** The anchored segments, oldest first. The last is the growing one. */
  private readonly anchored: HeaderTree[] = []
  /** The blocks that are not in an anchored segment. */
  private readonly waiting = new WaitingBlocks()
  /** Builds the loose segments from the waiting blocks. The callback starts a segment at its first block, `root`. */
  private readonly loose = new LooseSegments(this.waiting, (root, height) =>
    this.newSegment(root.header, height, root.position),
  )
  /** The hashes of the blocks that contain each wanted transaction. */
  private readonly blocksByTransaction = new Map<string, string[]>()
  /** The hash of the first header or block, to which `options.height` refers. */
  private firstHash: string | undefined

  constructor(options: ReaderOptions) {
    this.options = options
    this.network = options.network
    this.wantedTransactions = new Set(options.transactions)
  }

  /** Reads a whole file and updates the results. `name` is used as the prefix of error messages. */
  read(bytes: Uint8Array, name: string): void {
    this.add(bytes, name)
    this.finish()
  }

  /** Reads a whole file without updating the results. Call `finish` afterwards. Faster than `read` for many files. */
  add(bytes: Uint8Array, name: string): void {
    try {
      const file = openBlockFile(bytes)
      this.adoptNetwork(file.network)
      this.addEntries(file, name)
    } catch (error) {
      if (error instanceof Malformed) throw new Malformed(`${name}: ${error.message}`, { cause: error })
      throw error
    }
  }

  /** Builds and checks the loose segments, and updates the results: `tree`, `segments` and `waitingBlocks`. */
  finish(): void {
    // If the options give the very first block's height, a loose segment with that block counts its heights from there.
    const loose = this.loose.rebuild({ hash: this.firstHash, height: this.options.height })

    this.segments = [...this.anchored, ...loose]
    this.tree = this.anchored.at(-1) ?? loose.toSorted(mostWorkFirst)[0]
    const unconnected = loose.filter((segment) => segment !== this.tree)
    this.waitingBlocks = unconnected.reduce((sum, segment) => sum + segment.size, 0)
  }

  /**
   * Returns the block on `tree`'s best chain that contains this transaction, which must be in `options.transactions`.
   * Use `blocksWith` and `locate` to search forks and other segments too.
   */
  blockOf(transaction: string): AcceptedHeader | undefined {
    const { tree, header, isOnBestChain } = this.locate(this.blocksWith(transaction)) ?? {}
    return tree === this.tree && isOnBestChain === true ? header : undefined
  }

  /**
   * The hashes of all blocks in the files that contain this transaction, which must be one of `options.transactions`.
   */
  blocksWith(transaction: string): readonly string[] {
    return this.blocksByTransaction.get(transaction) ?? []
  }

  /** Finds one of the blocks with these hashes, preferring a best chain to a fork, and `tree` to other segments. */
  locate(hashes: readonly string[]): BlockLocation | undefined {
    const all = this.segments.flatMap((tree) =>
      hashes.flatMap((hash) => {
        const header = tree.find(hash)
        if (header === undefined) return []
        // A fork can be within a segment, or be a whole loose segment: of two with the same missing parent, the one
        // with less work `isFork`.
        return { tree, header, isOnBestChain: !this.loose.isFork(tree) && tree.isOnBestChain(header) }
      }),
    )

    const best = all.filter(({ isOnBestChain }) => isOnBestChain)
    return best.find(({ tree }) => tree === this.tree) ?? best[0] ?? all[0]
  }

  /** Adopts the network that a file reveals, or throws if it is not the one that is known already. */
  private adoptNetwork(seen: Network | undefined): void {
    this.network ??= seen
    if (seen !== undefined && seen !== this.network)
      throw new Malformed(`it contains ${seen.name} blocks, but the network is ${this.network?.name}`)
  }

  /** Adds a file's headers to the anchored segments, and links its blocks or leaves them waiting. */
  private addEntries({ height: firstHeight, entries }: BlockFile, name: string): void {
    let entryNumber = 0
    let lastHeader: AddedHeader | undefined

    for (const { offset, header, block } of entries) {
      entryNumber++
      const position = { name, entryNumber, offset }
      if (block !== undefined) {
        this.addBlock(block, position)
        continue
      }

      // This entry is a bare header. `firstHeight` is set only if the file begins with empty slots, which reveal the
      // height of its first header.
      const segment =
        lastHeader === undefined
          ? this.segmentFor(header, { height: firstHeight, position, isAfterGap: firstHeight !== undefined })
          : this.segmentAfter(lastHeader, header, position)
      // `add` validates the header, and `withPosition` adds the place in the file to any error.
      const { height } = withPosition(position, () => segment.add(header))
      lastHeader = { offset, segment, height }
    }

    const isHeaderFile = lastHeader !== undefined
    if (!isHeaderFile) return
    this.hasHeaders = true

    // The new headers may include the parents of blocks from earlier files, so try to link those again.
    for (const block of this.waiting.takeAll()) this.linkOrWait(block)
  }

  /** Returns the segment for the header that comes next after `last` in the same file. */
  private segmentAfter(last: AddedHeader, header: Uint8Array, position: FilePosition): HeaderTree {
    const slotsAhead = (position.offset - last.offset) / headerBytes
    if (slotsAhead <= 1) return last.segment

    // Empty slots were skipped. Each stands for one header, so the height follows from the distance.
    const height = last.segment.heightsKnown ? last.height + slotsAhead : undefined
    return this.segmentFor(header, { height, position, isAfterGap: true })
  }

  /**
   * Returns the segment for a header at the start of a file or after empty slots. The header continues the growing
   * segment, unless it follows a gap and does not connect to that segment. It then starts a new one.
   */
  private segmentFor(header: Uint8Array, { height, position, isAfterGap }: HeaderSlot): HeaderTree {
    const hash = headerHash(header)
    const { previous } = readHeader(header)
    // The height in the options applies only to the very first header.
    const givenHeight = this.firstHash === undefined ? this.options.height : undefined
    if (givenHeight !== undefined && height !== undefined && givenHeight !== height)
      throw new Malformed(`its first header is in the slot of height ${height}, not ${givenHeight}`)

    this.noteHeader(hash, previous)
    const growing = this.anchored.at(-1)
    if (growing !== undefined) {
      if (!isAfterGap) return growing
      const isConnected = growing.find(previous) !== undefined || growing.find(hash) !== undefined
      if (isConnected) return growing
    }

    const segment = this.newSegment(header, height ?? givenHeight, position)
    this.anchored.push(segment)
    return segment
  }

  /**
   * Learns what it can from a header's hash and its parent's. The genesis block and its children reveal the network,
   * and start the first anchored segment.
   */
  private noteHeader(hash: string, previous: string): void {
    this.firstHash ??= hash

    const network = networksByGenesis.get(hash) ?? networksByGenesis.get(previous)
    this.adoptNetwork(network)
    if (network !== undefined && this.anchored.length === 0)
      this.anchored.push(new HeaderTree({ network, now: this.options.now }))
  }

  private newSegment(header: Uint8Array, height: number | undefined, position: FilePosition): HeaderTree {
    const start = height === undefined ? { header } : { header, height }
    return withPosition(
      position,
      () => new HeaderTree({ network: this.network ?? mainnet, now: this.options.now, start }),
    )
  }

  /** Runs the checks that need no other block, and keeps what later checks need. */
  private addBlock(block: Block, position: FilePosition): void {
    withPosition(position, () => checkBlock(block))

    this.hasBlocks = true

    const kept = toWaitingBlock(block, position)
    for (const { id } of block.transactions) {
      if (this.wantedTransactions.has(id)) addTo(this.blocksByTransaction, id, kept.hash)
    }
    this.linkOrWait(kept)
  }

  /** Links the block and its waiting descendants to the growing segment, or keeps it until its parent arrives. */
  private linkOrWait(block: WaitingBlock): void {
    this.noteHeader(block.hash, block.previous)

    const growing = this.anchored.at(-1)
    const isLinked = growing !== undefined && this.waiting.tryToLink(growing, block)
    if (!isLinked) this.waiting.keep(block)
  }
}

function addTo<T>(lists: Map<string, T[]>, name: string, item: T): void {
  const list = lists.get(name)
  if (list === undefined) lists.set(name, [item])
  else list.push(item)
}
