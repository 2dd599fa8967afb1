import { choose, DiskError, present, type Disk, type RandomState } from '../../core/index.ts'
import { Copies } from '../copies.ts'
import { destructiveFaults, type FaultName } from '../plan/faults.ts'

const sectorBytes = 512
/** The unit that becomes unreadable: a page of the page cache, which is read as a whole before a part of it is written. */
const blockBytes = 4096
/**
 * How many of a file's last writes are protected from damage, which would look like a torn write there. It is four
 * because a journal's first four writes after a start prove nothing about the writes before them.
 */
const recentWrites = 4

/** Written bytes and their offset. */
interface Written {
  readonly offset: number
  readonly bytes: Uint8Array
}

/** A file's contents, both in the page cache and as a power failure would leave them. */
interface Inode {
  bytes: Uint8Array
  synced: Uint8Array
  /** The writes since the last sync, in order. */
  writes: Written[]
  /** The last few writes with their intended offsets, the newest last. */
  readonly recent: Written[]
  /**
   * Unreadable blocks. A block is `unnoticed`, and still in the page cache, until a read hits it. It is `missed` if the
   * process has noticed and rewritten it, but that write was misdirected.
   */
  unreadable: Map<number, 'unnoticed' | 'noticed' | 'missed'>
}

/** A change to the directory. It is durable only after `syncDirectory`. */
type NameChange =
  | { readonly type: 'link'; readonly name: string; readonly inode: Inode }
  | { readonly type: 'rename'; readonly from: string; readonly to: string }
  | { readonly type: 'remove'; readonly name: string }

/** What a disk needs from its world: the timing of operations, and random numbers. */
export interface DiskWorld {
  /** Returns false if the power failed during the current event. The rest of that event has no effect. */
  alive(): boolean
  /** Runs `step` later, unless the machine has lost its power by then. */
  schedule(operation: DiskOperation, step: () => void): void
  /** Reports that an operation has changed the disk. For a write, `written` holds the bytes. */
  happened(operation: DiskOperation, written?: Uint8Array): void
  /** Reports that a fault affected an operation or its result. */
  fault(name: FaultName): void
  readonly random: RandomState
}

/** The kinds of operation on a `VirtualDisk`. */
export type DiskOperation =
  | 'list'
  | 'size'
  | 'read'
  | 'allocate'
  | 'write'
  | 'sync'
  | 'rename'
  | 'remove'
  | 'sync-directory'

/** Faults to inject into a `VirtualDisk`, in addition to the loss of unsynced writes at a power failure. */
export interface DiskFaults {
  /**
   * Selects files for which `sync` reports success but does nothing. Use it to confirm that a durability test can fail.
   */
  readonly ignoresSync?: (name: string) => boolean
  /** Selects files for which `sync` fails. */
  failsSync?: ((name: string) => boolean) | undefined
  /** The duration of a sync in milliseconds. Default: the world's `syncTime`. */
  syncTime?: number | undefined
  /** The maximum total size of all files, in bytes. Default: unlimited. */
  capacity?: number | undefined
  /** If true, the process is out of file descriptors. Files that are already open keep working. */
  noDescriptors?: boolean | undefined
  /**
   * Whether a power failure keeps or loses all unsynced directory changes and data. Default: random for each sector.
   */
  readonly unsynced?: { readonly names: 'kept' | 'lost'; readonly bytes: 'kept' | 'lost' } | undefined
  /**
   * Misdirected writes. For each entry, the next `writes` writes to the selected files go to another sector of the
   * file.
   */
  misdirects?: readonly { writes: number; readonly of: (name: string) => boolean }[] | undefined
}

/**
 * An in-memory disk that loses or tears unsynced writes at a power failure. Each sector then holds its synced contents,
 * or the result of any later write. Only a prefix of the directory changes since the last `syncDirectory` survives.
 *
 * The simulator can also make it fail as real disks do: see `DiskFaults`, and the methods from `loseData` on. A
 * misdirected write is one that reports success, but lands on another sector of its file.
 */
export class VirtualDisk implements Disk {
  readonly faults: DiskFaults
  /** Replaced when a process starts on this disk, so that an earlier process's operations never complete. */
  world: DiskWorld
  /** The types of faults that have affected this disk so far. */
  readonly suffered: Set<FaultName> = new Set()
  /**
   * Set while a misdirected write is _unwitnessed_: the disk holds no evidence that it ever happened. That lasts until
   * its file (`name`) has been synced (`saved`), and something else has been written after that sync.
   */
  unwitnessed: { readonly name: string; saved: boolean } | undefined
  /** Whether a write failed on a bad block that the process had rewritten, because that rewrite was misdirected. */
  hasRefusedMissed = false
  /** @internal The first refused allocation since a journal segment was last created or reused. */
  shortage: DiskError | undefined
  /** The directory as the process sees it, as a power failure would leave it, and the changes between the two. */
  private names = new Map<string, Inode>()
  private syncedNames = new Map<string, Inode>()
  private changes: NameChange[] = []
  private readonly copies = new Copies()
  private readonly notFoundErrors = new Map<string, DiskError>()
  /** The files that a process has opened. Each process has its own `world`, so `by` identifies it. */
  private open: { readonly by: DiskWorld; readonly files: Set<Inode> } | undefined

  constructor(world: DiskWorld, faults: DiskFaults = {}) {
    this.world = world
    this.faults = faults
  }

  list(done: (outcome: readonly string[] | DiskError) => void): void {
    this.world.schedule('list', () => done([...this.names.keys()].toSorted()))
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    this.world.schedule('size', () => done(this.names.get(name)?.bytes.length ?? this.notFound('size', name)))
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.world.schedule('read', () => {
      const inode = this.names.get(name)
      if (inode === undefined) return done(this.notFound('read', name))
      if (!this.tryOpen(inode)) return done(noDescriptor('read', name))

      const bytes = inode.bytes.slice(offset, offset + length)
      const isUnreadable = this.noticeBadBlocks(inode, offset, bytes.length)
      done(isUnreadable ? new DiskError('unreadable', `read ${name}: input/output error`) : bytes)
    })
  }

  allocate(name: string, size: number, done: (error: DiskError | undefined) => void): void {
    this.world.schedule('allocate', () => {
      const growth = size - (this.names.get(name)?.bytes.length ?? 0)
      if (!this.hasSpace(growth)) {
        this.suffer('fullDisk')
        this.shortage ??= noSpace('allocate', name)
        return done(noSpace('allocate', name))
      }

      const inode: Inode = {
        bytes: new Uint8Array(size),
        synced: new Uint8Array(0),
        writes: [{ offset: 0, bytes: zeros(size) }],
        recent: [],
        unreadable: new Map(),
      }
      if (!this.tryOpen(inode)) return done(noDescriptor('allocate', name))

      this.link(name, inode)
      this.shortage = undefined
      this.world.happened('allocate')
      done(undefined)
    })
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    // The power has failed during this event, so the write has no effect and nobody reads its result.
    if (!this.world.alive()) return undefined

    let inode = this.names.get(name)
    const growth = offset + bytes.length - (inode?.bytes.length ?? 0)
    if (growth > 0 && !this.hasSpace(growth)) {
      this.suffer('fullDisk')
      return noSpace('write', name)
    }

    const isNew = inode === undefined
    inode ??= durableInode(new Uint8Array(0))
    if (!this.tryOpen(inode)) return noDescriptor('write', name)
    if (isNew) this.link(name, inode)

    const copy = this.copies.of(bytes)
    const actualOffset = this.chooseOffset(name, inode, offset, bytes.length)
    const written = { offset: actualOffset, bytes: copy }

    if (actualOffset === offset) {
      // A block's state as the result means that the write has failed on that block. See `repairBlocks`.
      const repairResult = repairBlocks(inode, offset, bytes.length)
      if (repairResult === 'noticed' || repairResult === 'missed') {
        if (repairResult === 'missed') this.hasRefusedMissed = true
        return new DiskError('io', `write ${name}: input/output error`)
      }
      // A write that has repaired a known bad block is no evidence of earlier writes.
      if (!repairResult) this.witnessEarlierWrites(name, inode, written)
    } else {
      // A misdirected write never fails.
      markMissed(inode, offset, bytes.length)
      this.unwitnessed = { name, saved: false }
    }

    inode.bytes = patch(inode.bytes, actualOffset, copy)
    inode.writes.push(written)
    this.world.happened('write', copy)
    return undefined
  }

  /** Records a write as evidence that the earlier ones happened. Recovery can then tell their damage from a torn write. */
  private witnessEarlierWrites(name: string, inode: Inode, written: Written): void {
    const revealsMisdirected = this.unwitnessed?.saved === true && kindOf(name) === kindOf(this.unwitnessed.name)
    if (revealsMisdirected) {
      this.unwitnessed = undefined
      // The write that reveals the misdirected one becomes durable at once. If a power failure lost it, no member
      // could detect the misdirected write.
      inode.synced = patch(inode.synced, written.offset, written.bytes)
    }

    inode.recent.push(written)
    if (inode.recent.length > recentWrites) inode.recent.shift()
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    const inode = this.names.get(name)
    // The sync covers only the writes up to `last`, and not those that are made while it runs.
    const last = inode?.writes.at(-1)
    const misdirected = this.unwitnessed?.name === name ? this.unwitnessed : undefined

    this.world.schedule('sync', () => {
      if (inode === undefined) return done(this.notFound('sync', name))
      if (!this.tryOpen(inode)) return done(noDescriptor('sync', name))

      if (this.faults.failsSync?.(name) === true) {
        this.suffer('failingSync')
        // As on Linux: the pages of a failed sync stay in the page cache, count as clean, and no later sync writes
        // them.
        if (last !== undefined) inode.writes.splice(0, inode.writes.lastIndexOf(last) + 1)
        return done(new DiskError('io', `sync ${name}: input/output error`))
      }

      if (this.faults.ignoresSync?.(name) !== true) {
        // The writes before the sync began, unless another sync has made them durable.
        const count = last === undefined ? 0 : inode.writes.lastIndexOf(last) + 1
        for (let i = 0; i < count; i++) {
          const write = inode.writes[i]
          if (write !== undefined) inode.synced = patch(inode.synced, write.offset, write.bytes)
        }
        if (count === inode.writes.length) inode.writes = []
        else inode.writes.splice(0, count)
      }

      if (misdirected !== undefined) misdirected.saved = true
      this.world.happened('sync')
      done(undefined)
    })
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    this.world.schedule('rename', () => {
      if (!this.names.has(from)) return done(this.notFound('rename', from))
      this.change({ type: 'rename', from, to })
      if (kindOf(to) === 'journal') this.shortage = undefined
      this.world.happened('rename')
      done(undefined)
    })
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    this.world.schedule('remove', () => {
      if (!this.names.has(name)) return done(this.notFound('remove', name))
      this.change({ type: 'remove', name })
      this.world.happened('remove')
      done(undefined)
    })
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    const count = this.changes.length
    this.world.schedule('sync-directory', () => {
      for (const change of this.changes.splice(0, count)) applyChange(this.syncedNames, change)
      this.world.happened('sync-directory')
      done(undefined)
    })
  }

  // Fault injection

  /** Simulates a power failure. Unsynced writes are lost, torn or kept at random. */
  loseData(): void {
    const { unsynced } = this.faults
    const countSurvivors = (rule: 'kept' | 'lost' | undefined, count: number): number => {
      if (rule === undefined) return choose(this.world.random, count + 1)
      return rule === 'kept' ? count : 0
    }

    const survivingChanges = this.changes.splice(0, countSurvivors(unsynced?.names, this.changes.length))
    for (const change of survivingChanges) applyChange(this.syncedNames, change)
    if (this.changes.length > 0) this.suffer('lostWrite')
    this.changes = []

    this.names = new Map(this.syncedNames)

    for (const inode of new Set(this.names.values())) {
      tear(
        inode,
        (writes) => countSurvivors(unsynced?.bytes, writes),
        (fault) => this.suffer(fault),
      )
    }
  }

  /** Loses everything, as if the disk had been replaced. */
  wipe(): void {
    this.suffer('wipe')
    this.names = new Map()
    this.syncedNames = new Map()
    this.changes = []
    this.unwitnessed = undefined
  }

  /** @internal Shortens a file, or deletes it if `length` is undefined. No process may be running. */
  truncate(name: string, length: number | undefined): void {
    const inode = present(this.names.get(name), 'the file to truncate exists')
    this.suffer('truncation')
    if (length === undefined) this.change({ type: 'remove', name })
    else Object.assign(inode, durableInode(inode.bytes.subarray(0, length)))
  }

  /** @internal Returns the contents of all files, for `revert`. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map([...this.names].map(([name, { bytes }]) => [name, bytes.slice()]))
  }

  /** @internal Replaces all files with those of an earlier copy. No process may be running. */
  revert(copy: ReadonlyMap<string, Uint8Array>): void {
    this.suffer('revert')
    this.names = new Map([...copy].map(([name, bytes]) => [name, durableInode(bytes)]))
    this.syncedNames = new Map(this.names)
    this.changes = []
  }

  /** Silently inverts `length` bytes of durable data. Throws if the file does not exist. */
  corrupt(name: string, offset: number, length = 1): void {
    const inode = this.names.get(name)
    if (inode === undefined) throw this.notFound('corrupt', name)
    this.suffer('bitFlip')
    for (const bytes of [inode.bytes, inode.synced]) {
      for (let i = offset; i < Math.min(offset + length, bytes.length); i++) bytes[i] = (bytes[i] ?? 0) ^ 0xff
    }
  }

  /** Makes the block with this byte unreadable until it is written again. Returns whether there is such a block. */
  spoil(name: string, offset: number): boolean {
    const inode = this.names.get(name)
    if (inode === undefined) throw this.notFound('spoil', name)
    if (offset >= inode.bytes.length) return false

    const block = Math.floor(offset / blockBytes)
    if (!inode.unreadable.has(block)) inode.unreadable.set(block, 'unnoticed')
    this.suffered.add('unreadable')
    return true
  }

  /** Returns false if this byte belongs to one of the last few writes, where corruption looks like a torn write. */
  isWitnessed(name: string, offset: number): boolean {
    const inode = this.names.get(name)
    if (inode === undefined) return false
    return sparesRecentWrites(inode, offset, 1)
  }

  /** Whether a fault has damaged durable data. Power failures do not count, because they lose only unsynced data. */
  get isDamaged(): boolean {
    for (const fault of destructiveFaults) if (this.suffered.has(fault)) return true
    return false
  }

  /** @internal Whether a block is still bad because its rewrite was misdirected. The next write to it will fail. */
  get hasMissedBlock(): boolean {
    return [...this.names.values()].some(({ unreadable }) => [...unreadable.values()].includes('missed'))
  }

  get files(): ReadonlyMap<string, { readonly bytes: Uint8Array }> {
    return this.names
  }

  /**
   * Returns the offset at which a write really lands. A misdirected write goes to any other sector of the file where it
   * fits without overwriting the last few writes.
   */
  private chooseOffset(name: string, inode: Inode, offset: number, length: number): number {
    const misdirects = this.faults.misdirects?.find(({ writes, of }) => writes > 0 && of(name))
    if (misdirects === undefined) return offset

    const offsetInSector = offset % sectorBytes
    const places: number[] = []
    for (let at = offsetInSector; at + length <= inode.bytes.length; at += sectorBytes)
      if (at !== offset && sparesRecentWrites(inode, at, length)) places.push(at)

    if (places.length === 0) return offset
    misdirects.writes--
    this.suffer('misdirectedWrite')
    return present(places[choose(this.world.random, places.length)], 'the chosen offset must exist')
  }

  /** Returns whether any of these bytes is in a block that cannot be read, and marks such blocks as noticed. */
  private noticeBadBlocks({ unreadable }: Inode, offset: number, length: number): boolean {
    let found = false
    for (const block of unreadable.keys()) {
      if (!overlaps(block, offset, length)) continue
      if (unreadable.get(block) === 'unnoticed') this.world.fault('unreadable')
      unreadable.set(block, 'noticed')
      found = true
    }
    return found
  }

  /**
   * Errors are cached, because members look for missing files at every start, and creating an error costs more than
   * most events.
   */
  private notFound(operation: DiskOperation | 'corrupt' | 'spoil', name: string): DiskError {
    const message = `${operation} ${name}: there is no such file`
    const cached = this.notFoundErrors.get(message)
    if (cached !== undefined) return cached

    const error = new DiskError('not-found', message)
    this.notFoundErrors.set(message, error)
    return error
  }

  /** Whether the process can open the file. Files stay open once they have been opened. */
  private tryOpen(inode: Inode): boolean {
    if (this.open?.by !== this.world) this.open = { by: this.world, files: new Set() }

    const { files } = this.open
    if (files.has(inode)) return true
    if (this.faults.noDescriptors === true) {
      this.suffer('noDescriptors')
      return false
    }

    files.add(inode)
    return true
  }

  private suffer(fault: FaultName): void {
    this.suffered.add(fault)
    this.world.fault(fault)
  }

  private hasSpace(growth: number): boolean {
    const { capacity } = this.faults
    if (capacity === undefined) return true
    let sum = growth
    for (const inode of this.names.values()) sum += inode.bytes.length
    return sum <= capacity
  }

  private link(name: string, inode: Inode): void {
    this.change({ type: 'link', name, inode })
  }

  private change(change: NameChange): void {
    this.changes.push(change)
    applyChange(this.names, change)
  }
}

function durableInode(bytes: Uint8Array): Inode {
  return { bytes: bytes.slice(), synced: bytes.slice(), writes: [], recent: [], unreadable: new Map() }
}

function applyChange(names: Map<string, Inode>, change: NameChange): void {
  if (change.type === 'link') names.set(change.name, change.inode)
  else if (change.type === 'remove') names.delete(change.name)
  else {
    const inode = names.get(change.from)
    names.delete(change.from)
    if (inode !== undefined) names.set(change.to, inode)
  }
}

/** Whether a range of bytes touches the block with this number. */
function overlaps(block: number, offset: number, length: number): boolean {
  return block * blockBytes < offset + length && offset < (block + 1) * blockBytes
}

/** Whether a range of bytes contains the whole block. The last block of a file may be short. */
function covers(block: number, offset: number, length: number, fileBytes: number): boolean {
  return offset <= block * blockBytes && offset + length >= Math.min((block + 1) * blockBytes, fileBytes)
}

/**
 * Applies a write to the unreadable blocks that it touches. A fully covered block becomes readable again. A partly
 * covered one must be read first, which works only while it is `unnoticed`, and so still in the page cache.
 *
 * - Returns `noticed` or `missed`, the state of the bad block, if the write fails on it.
 * - Returns true if the write succeeds, and has repaired a block that the process knew to be bad.
 * - Returns false if the write succeeds otherwise.
 */
function repairBlocks(
  { unreadable, bytes, synced }: Inode,
  offset: number,
  length: number,
): boolean | 'noticed' | 'missed' {
  if (unreadable.size === 0) return false

  let healed = false
  for (const [block, state] of unreadable) {
    if (!overlaps(block, offset, length)) continue
    const from = block * blockBytes
    const to = Math.min((block + 1) * blockBytes, bytes.length)
    if (state !== 'unnoticed' && !covers(block, offset, length, bytes.length)) return state
    unreadable.delete(block)
    if (state === 'unnoticed') continue
    healed = true
    // The old contents are gone, whether or not a sync follows.
    synced.fill(0, from, to)
  }
  return healed
}

/** Marks blocks that a misdirected write should have repaired. The process cannot know that it did not. */
function markMissed({ unreadable, bytes }: Inode, offset: number, length: number): void {
  for (const [block, state] of unreadable)
    if (state === 'noticed' && covers(block, offset, length, bytes.length)) unreadable.set(block, 'missed')
}

/** Returns the part of a file's name before the dash, such as `journal`. A write witnesses earlier ones of its kind. */
function kindOf(name: string): string {
  return name.split('-', 1).join()
}

/** Whether the range overlaps none of the last few writes. */
function sparesRecentWrites({ recent }: Inode, offset: number, length: number): boolean {
  return recent.every((last) => offset + length <= last.offset || offset >= last.offset + last.bytes.length)
}

/** Writes `data` into `bytes`. Returns `bytes`, or a longer array if the data extends beyond its end. */
function patch(bytes: Uint8Array, offset: number, data: Uint8Array): Uint8Array {
  const end = offset + data.length
  if (end <= bytes.length) {
    bytes.set(data, offset)
    return bytes
  }

  // A file's buffer is its own, and is zero beyond the file's end. Doubling it avoids a copy at every append.
  const fits = end <= bytes.buffer.byteLength
  const buffer = fits ? bytes.buffer : new ArrayBuffer(Math.max(end, 2 * bytes.length, 512))
  const longer = new Uint8Array(buffer, 0, end)
  if (!fits) longer.set(bytes)

  // Copying the zeros of a new file would make the system commit all of its pages.
  const onlyAppendsZeros = data.buffer === sharedZeros.buffer && offset >= bytes.length
  if (!onlyAppendsZeros) longer.set(data, offset)
  return longer
}

let sharedZeros = new Uint8Array(0)

/** Returns a read-only array of zeros, which all allocated files share. */
function zeros(length: number): Uint8Array {
  if (length > sharedZeros.length) sharedZeros = new Uint8Array(length)
  return sharedZeros.subarray(0, length)
}

function touches({ offset, bytes }: { readonly offset: number; readonly bytes: Uint8Array }, sector: number): boolean {
  return offset < (sector + 1) * sectorBytes && offset + bytes.length > sector * sectorBytes
}

/**
 * Applies a power failure to a file. Each sector keeps its synced contents, or the result of one of the later writes.
 * `surviving` chooses how many of the unsynced writes reach a sector, and `happened` is told of each loss.
 */
function tear(inode: Inode, surviving: (writes: number) => number, happened: (fault: FaultName) => void): void {
  const sectors = new Set<number>()
  for (const { offset, bytes } of inode.writes) {
    for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < offset + bytes.length; sector++)
      sectors.add(sector)
  }

  for (const sector of [...sectors].toSorted((a, b) => a - b)) {
    const survivorCount = surviving(inode.writes.length)
    const survivors = inode.writes.slice(0, survivorCount)
    const losesWrite = inode.writes.slice(survivorCount).some((write) => touches(write, sector))
    if (losesWrite) {
      const keepsWrite = survivors.some((write) => touches(write, sector))
      happened(keepsWrite ? 'tornWrite' : 'lostWrite')
    }

    for (const { offset, bytes } of survivors) {
      const from = Math.max(offset, sector * sectorBytes)
      const to = Math.min(offset + bytes.length, (sector + 1) * sectorBytes)
      if (from < to) inode.synced = patch(inode.synced, from, bytes.subarray(from - offset, to - offset))
    }
  }

  inode.writes = []
  // Reuses the buffer if the length is unchanged, as it is for most large files.
  if (inode.bytes.length === inode.synced.length) inode.bytes.set(inode.synced)
  else inode.bytes = inode.synced.slice()
}

function noSpace(operation: DiskOperation, name: string): DiskError {
  return new DiskError('no-space', `${operation} ${name}: no space left`)
}

function noDescriptor(operation: DiskOperation, name: string): DiskError {
  return new DiskError('no-descriptor', `${operation} ${name}: too many open files`)
}
