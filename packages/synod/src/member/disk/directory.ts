/**
 * Reads and writes the metadata files in a member's data directory:
 *
 * - `identity` says whose directory this is. It is written once, when the directory is formatted.
 * - `peers` has what this member knows about the others, beyond the membership.
 * - `openings` counts how often the member has started.
 * - `watermarks` has how far this member and each of its peers have written their journals.
 * - `log-summary` describes the entries that snapshots have replaced, so that a fork among them is still found.
 * - `removed` is written when the member is removed from its cluster.
 * - `rules` has the options of a blockchain that decide which blocks are valid. Only its nodes have this file.
 *
 * Each file is replaced atomically: it is written under a temporary name, synced and renamed, and then the directory is
 * synced. All files have the same layout:
 *
 * | bytes | content |
 * |---|---|
 * | 8 | a magic string that names the kind of file, such as "SYNODDIR" |
 * | 4 | format version |
 * | 4 | CRC-32 of what follows |
 * | rest | the fields, as `Writer` encodes them |
 */
import {
  DiskError,
  isError,
  Malformed,
  Reader,
  readLogSummary,
  recognizeInAllCopies,
  Writer,
  writeLogSummary,
  type Checksum,
  type Disk,
  type Halt,
  type LogSummary,
  type NodeId,
  type OptionValues,
} from '../../core/index.ts'
import { publishFile, removeIfPresent, runTask, waitOrThrow, type Task } from '../base/task.ts'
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

/** Named in the files that an earlier release leaves behind when it makes a directory that of a new cluster. */
export type Owner = Pick<Identity, 'cluster' | 'diskId'>

/** What this member knows about the others, beyond the membership. */
export interface Peers {
  /**
   * Whether all other initial members have confirmed that they know no other disk for this member. Until then, it must
   * not vote: it could be a member whose disk was wiped, and which has forgotten its votes.
   */
  readonly confirmed: boolean
  /** The disk ID of each known peer. */
  readonly disks: Readonly<Record<NodeId, string>>
  /** Removed members, oldest first. Their IDs are never reused. */
  readonly removed: readonly NodeId[]
  /** For a member that was added later: the addresses of the peers through which it joined, by their IDs. */
  readonly introducers: Readonly<Record<NodeId, string>>
}

export const noPeers: Peers = { confirmed: false, disks: {}, removed: [], introducers: {} }

/**
 * The number of the latest start, called its epoch. Batches are numbered within the epoch, and their numbers must stay
 * unique even if journal records are lost. That is why the epoch has a file of its own.
 */
export interface Openings {
  readonly epoch: number
}

/** Records that this member was removed from its cluster, and why. */
export interface Removed {
  readonly reason: string
}

/** The oldest format version that can be read. All files but `openings` are also written with it. */
export const directoryVersion = 3
/**
 * The file `openings` has a higher version, although its layout is the same. Every start writes this file, so its
 * version keeps older releases from opening a directory with contents that they do not know. Version 4 stands for
 * incremental snapshots, and 5 for Raft's commit records. Do not raise it for a new format: `formatVersions` in
 * core/codec.ts now does that job.
 */
const openingsVersion = 5

/** One kind of metadata file. */
interface MetadataFile {
  readonly name: string
  readonly magic: string
  /** The format version that this release writes, and the newest that it reads. */
  readonly version: number
}

const identityFile: MetadataFile = { name: 'identity', magic: 'SYNODDIR', version: directoryVersion }
const peersFile: MetadataFile = { name: 'peers', magic: 'SYNODPRS', version: directoryVersion }
const openingsFile: MetadataFile = { name: 'openings', magic: 'SYNODOPN', version: openingsVersion }
const watermarksFile: MetadataFile = { name: 'watermarks', magic: 'SYNODWMK', version: directoryVersion }
export const logSummaryName = 'log-summary'
const logSummaryFile: MetadataFile = { name: logSummaryName, magic: 'SYNODSUM', version: directoryVersion }
const removedFile: MetadataFile = { name: 'removed', magic: 'SYNODRMV', version: directoryVersion }
const rulesFile: MetadataFile = { name: 'rules', magic: 'SYNODRUL', version: directoryVersion }

const magicBytes = 8
const versionOffset = 8
const checksumOffset = 12
const headerBytes = 16
const fileBytesMax = 1024 * 1024

/** A metadata file is unusable. The message names the file and says what to do. */
export class DirectoryUnusable extends Error {
  static {
    recognizeInAllCopies(this, 'DirectoryUnusable')
  }

  override readonly name = 'DirectoryUnusable'
}

/** The metadata files of one data directory. Reading a file that does not exist yields undefined. */
export class Directory {
  readonly disk: Disk
  readonly checksum: Checksum
  private readonly mayWait: (error: DiskError) => boolean
  /** The writes that wait for `retry`. */
  private delayedWrites: (() => void)[] = []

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
    for (const write of this.delayedWrites.splice(0)) write()
  }

  readIdentity(done: (outcome: Identity | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(identityFile, parseIdentity, done)
  }

  readPeers(done: (outcome: Peers | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(peersFile, parsePeers, done)
  }

  readOpenings(done: (outcome: Openings | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(openingsFile, (input) => ({ epoch: input.u32() }), done)
  }

  writeOpenings({ epoch }: Openings, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.u32(epoch)
    this.replace(openingsFile, out, done)
  }

  /** A file with another disk ID is left over from before the directory was reformatted, and counts as missing. */
  readWatermarks(
    diskId: string,
    done: (outcome: StoredWatermarks | undefined | DirectoryUnusable | DiskError) => void,
  ): void {
    this.read(watermarksFile, readStoredWatermarks, (stored) => {
      if (isError(stored) || stored?.diskId === diskId) done(stored)
      else done(undefined)
    })
  }

  writeWatermarks(stored: StoredWatermarks, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    writeStoredWatermarks(stored, out)
    this.replace(watermarksFile, out, done)
  }

  /** @internal A file with another owner counts as missing. */
  readLogSummary(owner: Owner, done: (outcome: LogSummary | undefined | DirectoryUnusable | DiskError) => void): void {
    const parse = (input: Reader): LogSummary | undefined => {
      const cluster = input.text()
      const diskId = input.text()
      const summary = readLogSummary(input)
      return cluster === owner.cluster && diskId === owner.diskId ? summary : undefined
    }
    this.read<LogSummary | undefined>(logSummaryFile, parse, done)
  }

  /** @internal */
  writeLogSummary(owner: Owner, summary: LogSummary, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.text(owner.cluster)
    out.text(owner.diskId)
    writeLogSummary(summary, out)
    this.replace(logSummaryFile, out, done)
  }

  readRemoved(done: (outcome: Removed | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(removedFile, (input) => ({ reason: input.text() }), done)
  }

  writeRemoved({ reason }: Removed, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.text(reason)
    this.replace(removedFile, out, done)
  }

  /** @internal */
  readRules(done: (outcome: OptionValues | undefined | DirectoryUnusable | DiskError) => void): void {
    this.read(rulesFile, readTexts, done)
  }

  /** @internal */
  writeRules(values: OptionValues, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    writeTexts(out, values)
    this.replace(rulesFile, out, done)
  }

  writeIdentity(identity: Identity, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.text(identity.cluster)
    out.text(identity.self)
    out.text(identity.diskId)
    out.text(identity.protocol)
    this.replace(identityFile, out, done)
  }

  writePeers(peers: Peers, done: (error: DiskError | undefined) => void): void {
    const out = new Writer()
    out.flag(peers.confirmed)
    writeTexts(out, peers.disks)
    out.nodes(peers.removed)
    writeTexts(out, peers.introducers)
    this.replace(peersFile, out, done)
  }

  private read<T>(
    file: MetadataFile,
    parse: (input: Reader) => T,
    done: (outcome: T | undefined | DirectoryUnusable | DiskError) => void,
  ): void {
    this.disk.read(file.name, 0, fileBytesMax, (outcome) => {
      if (!(outcome instanceof DiskError)) done(this.decode(file, parse, outcome))
      else if (outcome.code === 'not-found') done(undefined)
      else if (outcome.code === 'unreadable') done(damaged(file.name, outcome))
      else done(outcome)
    })
  }

  /** Checks the header of a file, and parses its fields. */
  private decode<T>(file: MetadataFile, parse: (input: Reader) => T, bytes: Uint8Array): T | DirectoryUnusable {
    const { name, magic } = file
    try {
      const input = new Reader(bytes)
      for (const letter of magic) {
        if (input.u8() !== letter.charCodeAt(0)) throw new Malformed(`it does not begin with ${magic}`)
      }

      const version = input.u32()
      if (version < directoryVersion || version > file.version) {
        return new DirectoryUnusable(
          `the file ${name} has format version ${version}, but this release supports version ${file.version}: start the version of Synod that wrote it`,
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

  /** Replaces a file with one that holds these fields. */
  private replace(file: MetadataFile, fields: Writer, done: (error: DiskError | undefined) => void): void {
    const bytes = this.encode(file, fields)
    const write = (): void =>
      runTask(this.writeAtomically(file.name, bytes), (error) => {
        // A shortage of space or file descriptors may be temporary.
        if (error?.lacks !== undefined && this.mayWait(error)) this.delayedWrites.push(write)
        else done(error)
      })
    write()
  }

  /** Returns the contents of a file: the header, followed by the fields. */
  private encode({ magic, version }: MetadataFile, fields: Writer): Uint8Array {
    const body = fields.written
    const bytes = new Uint8Array(headerBytes + body.length)
    const view = new DataView(bytes.buffer)
    const littleEndian = true

    for (let i = 0; i < magicBytes; i++) bytes[i] = magic.charCodeAt(i)
    view.setUint32(versionOffset, version, littleEndian)
    view.setUint32(checksumOffset, this.checksum(body), littleEndian)
    bytes.set(body, headerBytes)
    return bytes
  }

  private *writeAtomically(name: string, bytes: Uint8Array): Task<DiskError | undefined> {
    const temporary = `${name}-aside`
    // A longer file from an interrupted attempt would leave stale bytes after the new contents.
    yield* removeIfPresent(this.disk, temporary)

    const error = this.disk.write(temporary, 0, bytes)
    if (error !== undefined) return error

    // Sync the file, rename it, and sync the directory.
    return yield* publishFile(this.disk, temporary, name)
  }
}

/** Writes the metadata of a new directory. The identity comes last, so that a directory that has one is complete. */
export function* writeIdentityFiles(directory: Directory, identity: Identity, introducers = {}): Task<undefined> {
  yield* waitOrThrow((done) => directory.writePeers({ ...noPeers, introducers }, done))
  return yield* waitOrThrow((done) => directory.writeIdentity(identity, done))
}

/** Runs a task that opens a directory. If the disk or a metadata file is unusable, `done` receives a reason to halt. */
export function runOpening<Result>(task: Task<Result | Halt>, done: (outcome: Result | Halt) => void): void {
  runTask(haltIfUnusable(task), (outcome) => done(outcome instanceof DiskError ? diskHalt(outcome) : outcome))
}

function* haltIfUnusable<Result>(task: Task<Result>): Task<Result | Halt> {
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

/** Writes a map from names, such as member IDs, to strings: the number of entries, and then each name with its string. */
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
  // An entry takes at least the space for the lengths of its two texts.
  const entryBytesMin = 8
  const count = input.count(entryBytesMin)
  for (let i = 0; i < count; i++) {
    const id = input.text()
    texts[id] = input.text()
  }
  return texts
}
