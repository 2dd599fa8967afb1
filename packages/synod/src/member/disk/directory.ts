/**
 * Reads and writes the metadata files in a member's data directory:
 *
 * - `identity` is written once, when the directory is formatted.
 * - `peers` has what this member knows about the others beyond the membership.
 * - `openings` counts the member's startups.
 * - `watermarks` has how far this member's journal and those of its peers have reached.
 * - `removed` is written when the member is removed.
 *
 * Each file is replaced atomically: it is written under a temporary name, synced and renamed, and then the directory is
 * synced.
 *
 * | bytes | content |
 * |---|---|
 * | 8 | magic, "SYNODDIR", "SYNODPRS", "SYNODOPN", "SYNODWMK" or "SYNODRMV" |
 * | 4 | format version |
 * | 4 | CRC-32 of what follows |
 * | | the fields, as `Writer` writes them |
 */
import {
  DiskError,
  isError,
  Malformed,
  Reader,
  Writer,
  type Checksum,
  type Disk,
  type Halt,
  type NodeId,
} from '../../core/index.ts'
import { publishFile, removeIfPresent, resultOf, runTask, type Task } from './task.ts'
import { readStoredWatermarks, writeStoredWatermarks, type StoredWatermarks } from './watermark-file.ts'

/** Says whose directory this is. */
export interface Identity {
  /** Cluster id, 16 hexadecimal digits. */
  readonly cluster: string
  readonly self: NodeId
  /** A random ID, so that a wiped or replaced disk has a different one. */
  readonly diskId: string
  /** The protocol that wrote the journal. */
  readonly protocol: string
}

/** What this member knows about the others, beyond the membership. */
export interface Peers {
  /**
   * Whether all other initial members have confirmed that they know no other disk for this member. Only then may it
   * vote.
   */
  readonly confirmed: boolean
  /** The disk ID of each known peer. */
  readonly disks: Readonly<Record<NodeId, string>>
  /** Removed members, oldest first. Their IDs are never reused. */
  readonly removed: readonly NodeId[]
  /** For a member that was added later: the contacts of its seed peers. */
  readonly introducers: Readonly<Record<NodeId, string>>
}

export const noPeers: Peers = { confirmed: false, disks: {}, removed: [], introducers: {} }

/**
 * The number of startups. It is stored outside the journal, because command sequence numbers must stay unique even if
 * journal records are lost.
 */
export interface Openings {
  readonly epoch: number
}

/** Records that this member was removed from its cluster, and why. */
export interface Removed {
  readonly reason: string
}

export const directoryVersion = 3
/**
 * The version of the file `openings`. Its layout is that of version 3. The number was raised only so that older
 * releases refuse the directory: to 4 for incremental snapshots, and to 5 for Raft's commit records. Do not raise it
 * for a new format: `formatVersions` in core/codec.ts does that job.
 */
const openingsVersion = 5
const identityFile = 'identity'
const peersFile = 'peers'
const openingsFile = 'openings'
const watermarksFile = 'watermarks'
const removedFile = 'removed'

const magicBytes = 8
const versionOffset = 8
const checksumOffset = 12
const headerBytes = 16
const fileBytesMax = 1024 * 1024

/** A metadata file is unusable. The message names the file and says what to do. */
export class DirectoryUnusable extends Error {
  override readonly name = 'DirectoryUnusable'
}

/** The metadata files of one data directory. Reading a file that does not exist yields undefined. */
export class Directory {
  readonly disk: Disk
  readonly checksum: Checksum
  private readonly mayWait: (error: DiskError) => boolean
  /** The writes that wait for `retry`. */
  private waiting: (() => void)[] = []

  /**
   * `mayWait` is called when a write fails for lack of space or file descriptors. If it returns true, the caller must
   * call `retry` later. Otherwise the write fails.
   */
  constructor(disk: Disk, checksum: Checksum, mayWait: (error: DiskError) => boolean = () => false) {
    this.disk = disk
    this.checksum = checksum
    this.mayWait = mayWait
  }

  /** Retries the writes that had to wait. */
  retry(): void {
    for (const write of this.waiting.splice(0)) write()
  }

  readIdentity(done: (outcome: Identity | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(identityFile, 'SYNODDIR', parseIdentity, done)
  }

  readPeers(done: (outcome: Peers | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(peersFile, 'SYNODPRS', parsePeers, done)
  }

  readOpenings(done: (outcome: Openings | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(openingsFile, 'SYNODOPN', (input) => ({ epoch: input.u32() }), done)
  }

  writeOpenings({ epoch }: Openings, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.u32(epoch)
    this.replace(openingsFile, 'SYNODOPN', out, done)
  }

  /** A file that was written for another disk ID counts as missing. */
  readWatermarks(
    diskId: string,
    done: (outcome: StoredWatermarks | undefined | DirectoryUnusable | DiskError) => void,
  ): void {
    this.read(watermarksFile, 'SYNODWMK', readStoredWatermarks, (stored) => {
      if (isError(stored) || stored?.diskId === diskId) done(stored)
      else done(undefined)
    })
  }

  writeWatermarks(stored: StoredWatermarks, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    writeStoredWatermarks(stored, out)
    this.replace(watermarksFile, 'SYNODWMK', out, done)
  }

  readRemoved(done: (outcome: Removed | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(removedFile, 'SYNODRMV', (input) => ({ reason: input.text() }), done)
  }

  writeRemoved({ reason }: Removed, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.text(reason)
    this.replace(removedFile, 'SYNODRMV', out, done)
  }

  writeIdentity(identity: Identity, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.text(identity.cluster)
    out.text(identity.self)
    out.text(identity.diskId)
    out.text(identity.protocol)
    this.replace(identityFile, 'SYNODDIR', out, done)
  }

  writePeers(peers: Peers, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.flag(peers.confirmed)
    writeTexts(out, peers.disks)
    out.nodes(peers.removed)
    writeTexts(out, peers.introducers)
    this.replace(peersFile, 'SYNODPRS', out, done)
  }

  private read<T>(
    name: string,
    magic: string,
    parse: (input: Reader) => T,
    done: (outcome: T | undefined | DirectoryUnusable | DiskError) => void,
  ): void {
    this.disk.read(name, 0, fileBytesMax, (bytes) => {
      if (!(bytes instanceof DiskError)) done(this.decode(name, magic, parse, bytes))
      else if (bytes.code === 'not-found') done(undefined)
      else if (bytes.code === 'unreadable') done(damaged(name, bytes))
      else done(bytes)
    })
  }

  private decode<T>(
    name: string,
    magic: string,
    parse: (input: Reader) => T,
    bytes: Uint8Array,
  ): T | DirectoryUnusable {
    try {
      const input = new Reader(bytes)
      for (const letter of magic) {
        if (input.u8() !== letter.charCodeAt(0)) throw new Malformed(`it does not begin with ${magic}`)
      }

      const version = input.u32()
      if (version < directoryVersion || version > versionOf(name)) {
        return new DirectoryUnusable(
          `the file ${name} has format version ${version}, but this release supports version ${versionOf(name)}: start the version of Synod that wrote it`,
        )
      }

      if (input.u32() !== this.checksum(bytes.subarray(headerBytes))) throw new Malformed('checksum mismatch')

      const value = parse(input)
      input.done()
      return value
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      return damaged(name, error)
    }
  }

  private replace(name: string, magic: string, fields: Writer, done: (error: DiskError | undefined) => void): void {
    // `control` is the writer's main buffer.
    const body = fields.control.subarray(0, fields.length)
    const bytes = new Uint8Array(headerBytes + body.length)
    const view = new DataView(bytes.buffer)
    for (let i = 0; i < magicBytes; i++) bytes[i] = magic.charCodeAt(i)
    view.setUint32(versionOffset, versionOf(name), true)
    view.setUint32(checksumOffset, this.checksum(body), true)
    bytes.set(body, headerBytes)

    const write = (): void =>
      runTask(this.writeAtomically(name, bytes), (error) => {
        // `lacks` is set if the disk is short of space or file descriptors, which may pass.
        if (error?.lacks !== undefined && this.mayWait(error)) this.waiting.push(write)
        else done(error)
      })
    write()
  }

  private *writeAtomically(name: string, bytes: Uint8Array): Task<DiskError | undefined> {
    const temporary = `${name}-aside`
    // A longer file from an interrupted attempt would leave stale bytes after the new contents.
    yield* removeIfPresent(this.disk, temporary)

    const error = this.disk.write(temporary, 0, bytes)
    if (error !== undefined) return error
    return yield* publishFile(this.disk, temporary, name)
  }
}

/** The identity is written last, so that a directory with one is complete. */
export function* writeIdentityFiles(directory: Directory, identity: Identity, introducers = {}): Task<undefined> {
  yield* resultOf((done) => directory.writePeers({ ...noPeers, introducers }, done))
  return yield* resultOf((done) => directory.writeIdentity(identity, done))
}

/** Runs a task that opens a directory. An unusable disk or metadata file becomes a reason to halt. */
export function runOpening<Result>(task: Task<Result | Halt>, done: (outcome: Result | Halt) => void): void {
  runTask(orHalt(task), (outcome) => done(outcome instanceof DiskError ? diskHalt(outcome) : outcome))
}

function* orHalt<Result>(task: Task<Result>): Task<Result | Halt> {
  try {
    return yield* task
  } catch (error) {
    if (!(error instanceof DirectoryUnusable)) throw error
    return { code: 'corrupt', message: error.message, cause: error }
  }
}

export function diskHalt(error: DiskError): Halt {
  return { code: 'disk', message: error.message, cause: error }
}

function damaged(name: string, cause: Error): DirectoryUnusable {
  return new DirectoryUnusable(
    `the file ${name} is damaged (${cause.message}): restore it from a copy, or remove the member and add it again with an empty data directory`,
    { cause },
  )
}

function parseIdentity(input: Reader): Identity {
  return { cluster: input.text(), self: input.text(), diskId: input.text(), protocol: input.text() }
}

function parsePeers(input: Reader): Peers {
  return { confirmed: input.flag(), disks: readTexts(input), removed: input.nodes(), introducers: readTexts(input) }
}

function writeTexts(out: Writer, texts: Readonly<Record<NodeId, string>>): void {
  const entries = Object.entries(texts)
  out.u32(entries.length)
  for (const [id, text] of entries) {
    out.text(id)
    out.text(text)
  }
}

function readTexts(input: Reader): Record<NodeId, string> {
  const texts: Record<NodeId, string> = {}
  // Each entry takes at least eight bytes, for the lengths of its two texts.
  const count = input.count(8)
  for (let i = 0; i < count; i++) {
    const id = input.text()
    texts[id] = input.text()
  }
  return texts
}

function versionOf(name: string): number {
  return name === openingsFile ? openingsVersion : directoryVersion
}
