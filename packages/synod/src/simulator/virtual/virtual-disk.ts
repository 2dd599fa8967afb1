import { choose, DiskError, present, type Disk } from '../../core/index.ts'
import { Copies } from '../copies.ts'
import { destructiveFaults, type FaultName } from '../plan/faults.ts'
import type { DiskFaults, DiskOperation, DiskWorld } from './disk-conditions.ts'
import { VirtualDirectory } from './virtual-directory.ts'
import {
  blockBytes,
  durableInode,
  markMissed,
  overlapsBlock,
  patch,
  repairBlocks,
  sectorBytes,
  sparesRecentWrites,
  tear,
  zeros,
  type Inode,
  type Write,
} from './virtual-file.ts'

// Besides losing unsynced writes, this disk can have two faults that need explaining:
//
// - A _bad block_ cannot be read. A process repairs it by writing the whole block again.
// - A _misdirected_ write reports success, but lands on another sector of its file.
//
// A member finds such damage when it reads its _journal_, a write-ahead log that consists of files called segments.
// Suppose that the journal has the writes 1, 2 and 3. If 2 is damaged, the member notices, because 3 proves that 2 had
// completed: 3 is a _witness_ of 2. But if 3 is damaged, it looks like a write that a power failure has interrupted.
// The member would discard it without suspecting a loss, and no protocol can survive that.
//
// So the simulator must avoid damage that has no witness. It does not damage a file's last few writes (`isWitnessed`),
// and it does not stop a member whose misdirected write has no witness yet (`unwitnessed`).

/**
 * How many of a file's last writes count as not witnessed. A journal makes four writes when it starts, and none of them
 * is a witness of earlier writes. So a write may be followed by those four and still have no witness.
 */
const recentWrites = 4

/**
 * An in-memory disk that loses or tears unsynced writes at a power failure. Each sector then holds its synced contents,
 * or the result of any later write. Only a prefix of the directory changes since the last `syncDirectory` survives.
 *
 * The simulator can also make it fail as real disks do, through `faults` and through methods such as `corrupt`, `spoil`
 * and `wipe`.
 *
 * Each file is an `Inode`. Its `bytes` are what reads return, `synced` is what is sure to survive a power failure, and
 * `writes` lists the unsynced writes that make the difference. `unreadable` has its bad blocks.
 */
export class VirtualDisk implements Disk {
  readonly faults: DiskFaults
  /**
   * The disk's link to the simulator. `schedule` completes an operation later, `happened` reports a change of the disk,
   * and `fault` reports that a fault has had an effect.
   *
   * It is replaced when a process starts on this disk, so that an earlier process's operations never complete.
   */
  world: DiskWorld
  /** The types of faults that have affected this disk so far. */
  readonly suffered: Set<FaultName> = new Set()
  /**
   * The misdirected write that is not witnessed yet, if there is one. `name` is its file. The field goes through three
   * steps:
   *
   * 1. `write` misdirects a write, and sets the field with `saved: false`.
   * 2. `sync` completes for that file, and sets `saved` to true.
   * 3. The next ordinary write to a file of the same kind, such as any segment of the journal, is the witness. It
   *    clears the field.
   */
  unwitnessed: { readonly name: string; saved: boolean } | undefined
  /**
   * Whether a write has failed because of a _missed_ repair:
   *
   * 1. A process rewrites a bad block to repair it.
   * 2. That write is misdirected, so the block stays bad, but the process cannot know.
   * 3. The process later writes to a part of the block, and gets an error.
   *
   * The process could not have avoided that error, so the simulator excuses it for stopping.
   */
  hasRefusedMissed = false
  /**
   * @internal Set while a file is needed for which there is no space. It is the error of the first failed `allocate`,
   * and is cleared when an allocation succeeds, or the journal reuses an old segment instead.
   */
  shortage: DiskError | undefined
  private readonly directory = new VirtualDirectory()
  /** Copies the bytes of each write, because the caller may reuse its buffer. */
  private readonly copies = new Copies()
  private readonly notFoundErrors = new Map<string, DiskError>()
  /** The files that a process has opened. Each process has its own `world`, so `by` identifies the process. */
  private open: { readonly by: DiskWorld; readonly files: Set<Inode> } | undefined

  constructor(world: DiskWorld, faults: DiskFaults = {}) {
    this.world = world
    this.faults = faults
  }

  /** The files that the process sees, by name. */
  private get names(): ReadonlyMap<string, Inode> {
    return this.directory.files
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

      // The new file is all zeros, and is not durable yet: the zeros count as its first unsynced write.
      const inode: Inode = {
        bytes: new Uint8Array(size),
        synced: new Uint8Array(0),
        writes: [{ offset: 0, bytes: zeros(size) }],
        recent: [],
        unreadable: new Map(),
      }
      if (!this.tryOpen(inode)) return done(noDescriptor('allocate', name))

      this.directory.change({ type: 'link', name, inode })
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
    if (isNew) this.directory.change({ type: 'link', name, inode })

    const copy = this.copies.of(bytes)
    const actualOffset = this.chooseOffset(name, inode, offset, bytes.length)
    const written = { offset: actualOffset, bytes: copy }

    if (actualOffset === offset) {
      const error = this.onWriteInPlace(name, inode, written)
      if (error !== undefined) return error
    } else {
      // The write is misdirected. It never fails, but any bad block that it was meant to repair stays bad.
      markMissed(inode, offset, bytes.length)
      this.unwitnessed = { name, saved: false }
    }

    inode.bytes = patch(inode.bytes, actualOffset, copy)
    inode.writes.push(written)
    this.world.happened('write', copy)
    return undefined
  }

  /** Handles a write that lands where it should. Returns an error if it fails on a bad block. */
  private onWriteInPlace(name: string, inode: Inode, written: Write): DiskError | undefined {
    // This makes the bad blocks readable that the write replaces, and tells which of four cases has occurred.
    const result = repairBlocks(inode, written.offset, written.bytes.length)

    switch (result) {
      case 'ordinary':
        // The write has touched no block that the process knows to be bad.
        this.witnessEarlierWrites(name, inode, written)
        return undefined
      case 'repaired':
        // The write has replaced a whole bad block. Such a repair is no evidence of earlier writes.
        return undefined
      case 'noticed':
        // The write covers only a part of a block on which a read has failed before, so it fails too.
        return writeFailed(name)
      case 'missed':
        // As above, but the process has tried to repair the block, with a write that was misdirected.
        this.hasRefusedMissed = true
        return writeFailed(name)
    }
  }

  /** Records a write as evidence that the earlier writes to this kind of file have completed. */
  private witnessEarlierWrites(name: string, inode: Inode, written: Write): void {
    const revealsMisdirected = this.unwitnessed?.saved === true && kindOf(name) === kindOf(this.unwitnessed.name)
    if (revealsMisdirected) {
      this.unwitnessed = undefined
      // The write that reveals the misdirected one becomes durable at once. If a power failure lost it, no member
      // could detect the misdirected write.
      inode.synced = patch(inode.synced, written.offset, written.bytes)
    }

    // `recent` has the file's last writes, which `sparesRecentWrites` protects from damage.
    inode.recent.push(written)
    if (inode.recent.length > recentWrites) inode.recent.shift()
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    const inode = this.names.get(name)
    // A sync covers only what was written before it began, so remember how far the writes had come by then.
    const last = inode?.writes.at(-1)
    const misdirected = this.unwitnessed?.name === name ? this.unwitnessed : undefined

    this.world.schedule('sync', () => {
      if (inode === undefined) return done(this.notFound('sync', name))
      if (!this.tryOpen(inode)) return done(noDescriptor('sync', name))

      if (this.faults.failsSync?.(name) === true) {
        this.suffer('failingSync')
        // As on Linux, a failed sync gives up on its writes. Reads still return them, but no later sync makes them
        // durable.
        if (last !== undefined) inode.writes.splice(0, inode.writes.lastIndexOf(last) + 1)
        return done(new DiskError('io', `sync ${name}: input/output error`))
      }

      if (this.faults.ignoresSync?.(name) !== true) makeDurable(inode, last)
      if (misdirected !== undefined) misdirected.saved = true
      this.world.happened('sync')
      done(undefined)
    })
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    this.world.schedule('rename', () => {
      if (!this.names.has(from)) return done(this.notFound('rename', from))
      this.directory.change({ type: 'rename', from, to })
      // A journal reuses an old segment by renaming it, and then needs no new space.
      if (kindOf(to) === 'journal') this.shortage = undefined
      this.world.happened('rename')
      done(undefined)
    })
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    this.world.schedule('remove', () => {
      if (!this.names.has(name)) return done(this.notFound('remove', name))
      this.directory.change({ type: 'remove', name })
      this.world.happened('remove')
      done(undefined)
    })
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    // As with a file, the sync covers only the changes that were made before it began.
    const count = this.directory.unsyncedCount
    this.world.schedule('sync-directory', () => {
      this.directory.sync(count)
      this.world.happened('sync-directory')
      done(undefined)
    })
  }

  // Fault injection

  /** Simulates a power failure. Unsynced writes are lost, torn or kept at random. */
  loseData(): void {
    const { unsynced } = this.faults

    // Returns how many of `count` unsynced items survive, counting from the oldest. That is random, unless `unsynced`
    // fixes a rule for the directory (`names`) or for the files' contents (`bytes`).
    const countSurvivors = (rule: 'kept' | 'lost' | undefined, count: number): number => {
      if (rule === undefined) return choose(this.world.random, count + 1)
      return rule === 'kept' ? count : 0
    }

    // First the directory: its oldest changes may have reached the disk, and the others are lost.
    const { directory } = this
    directory.sync(countSurvivors(unsynced?.names, directory.unsyncedCount))
    if (directory.unsyncedCount > 0) this.suffer('lostWrite')
    directory.loseUnsynced()

    // Then the contents of each file. For each sector, `tear` asks how many of the unsynced writes have reached it.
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
    this.directory.replace(new Map())
    this.unwitnessed = undefined
  }

  /** @internal Shortens a file, or deletes it if `length` is undefined. No process may be running. */
  truncate(name: string, length: number | undefined): void {
    const inode = present(this.names.get(name), 'the file to truncate exists')
    this.suffer('truncation')
    if (length === undefined) this.directory.change({ type: 'remove', name })
    else Object.assign(inode, durableInode(inode.bytes.subarray(0, length)))
  }

  /** @internal Returns the contents of all files, for `revert`. */
  copy(): ReadonlyMap<string, Uint8Array> {
    return new Map([...this.names].map(([name, { bytes }]) => [name, bytes.slice()]))
  }

  /** @internal Replaces all files with those of an earlier copy. No process may be running. */
  revert(copy: ReadonlyMap<string, Uint8Array>): void {
    this.suffer('revert')
    this.directory.replace(new Map([...copy].map(([name, bytes]) => [name, durableInode(bytes)])))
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

  /**
   * Makes the block that contains this byte unreadable, until it is written again. Returns false if the byte is beyond
   * the end of the file.
   */
  spoil(name: string, offset: number): boolean {
    const inode = this.names.get(name)
    if (inode === undefined) throw this.notFound('spoil', name)
    if (offset >= inode.bytes.length) return false

    const block = Math.floor(offset / blockBytes)
    if (!inode.unreadable.has(block)) inode.unreadable.set(block, 'unnoticed')
    // The fault is reported to the world only when a read hits the block.
    this.suffered.add('unreadable')
    return true
  }

  /** Whether this byte may be damaged. It may not if it belongs to one of the file's last few writes. */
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
   * Returns the offset at which a write really lands. That is the intended `offset`, unless a fault misdirects the
   * write. It then goes to another sector of the file where it fits without overwriting the last few writes, if there
   * is one.
   */
  private chooseOffset(name: string, inode: Inode, offset: number, length: number): number {
    // Each such fault selects files by their name, and has a number of `writes` left to misdirect.
    const fault = this.faults.misdirects?.find(({ writes, of: selects }) => writes > 0 && selects(name))
    if (fault === undefined) return offset

    const offsetInSector = offset % sectorBytes
    const wrongOffsets: number[] = []
    for (let at = offsetInSector; at + length <= inode.bytes.length; at += sectorBytes)
      if (at !== offset && sparesRecentWrites(inode, at, length)) wrongOffsets.push(at)
    if (wrongOffsets.length === 0) return offset

    fault.writes--
    this.suffer('misdirectedWrite')
    return present(wrongOffsets[choose(this.world.random, wrongOffsets.length)], 'the chosen offset must exist')
  }

  /** Returns whether any of these bytes is in a block that cannot be read, and marks such blocks as noticed. */
  private noticeBadBlocks({ unreadable }: Inode, offset: number, length: number): boolean {
    let found = false
    for (const block of unreadable.keys()) {
      if (!overlapsBlock(block, offset, length)) continue
      if (unreadable.get(block) === 'unnoticed') this.world.fault('unreadable')
      unreadable.set(block, 'noticed')
      found = true
    }
    return found
  }

  /**
   * Returns the error for a missing file. These errors are cached, because members look for missing files at every
   * start, and creating an error costs more than most events.
   */
  private notFound(operation: DiskOperation | 'corrupt' | 'spoil', name: string): DiskError {
    const message = `${operation} ${name}: there is no such file`
    const cached = this.notFoundErrors.get(message)
    if (cached !== undefined) return cached

    const error = new DiskError('not-found', message)
    this.notFoundErrors.set(message, error)
    return error
  }

  /** Opens the file unless it is open already. Returns false if no descriptor is left. Files are never closed. */
  private tryOpen(inode: Inode): boolean {
    // A new process begins without open files.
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
    let totalBytes = growth
    for (const inode of this.names.values()) totalBytes += inode.bytes.length
    return totalBytes <= capacity
  }
}

/** Makes a file's unsynced writes durable, up to and including `last`. */
function makeDurable(inode: Inode, last: Write | undefined): void {
  // If another sync has made `last` durable meanwhile, it is no longer in the list, and the count is 0.
  const count = last === undefined ? 0 : inode.writes.lastIndexOf(last) + 1
  for (let i = 0; i < count; i++) {
    const write = inode.writes[i]
    if (write !== undefined) inode.synced = patch(inode.synced, write.offset, write.bytes)
  }

  if (count === inode.writes.length) inode.writes = []
  else inode.writes.splice(0, count)
}

/** Returns the part of a file's name before the dash, such as `journal` for all of the journal's segments. */
function kindOf(name: string): string {
  const dash = name.indexOf('-')
  return dash < 0 ? name : name.slice(0, dash)
}

function writeFailed(name: string): DiskError {
  return new DiskError('io', `write ${name}: input/output error`)
}

function noSpace(operation: DiskOperation, name: string): DiskError {
  return new DiskError('no-space', `${operation} ${name}: no space left`)
}

function noDescriptor(operation: DiskOperation, name: string): DiskError {
  return new DiskError('no-descriptor', `${operation} ${name}: too many open files`)
}
