import {
  simpleMembership,
  type DiskError,
  type Halt,
  type Hello,
  type NodeId,
  type Ports,
  type Refusal,
} from '../core/index.ts'
import type { Admission } from './admission.ts'
import { Directory, runOpening, writeIdentityFiles, type Identity, type Peers } from '../member/disk/directory.ts'
import { resultOf, type Task } from '../member/disk/task.ts'
import { KnownDisks } from '../member/membership/known-disks.ts'

/** The dependencies of `DirectoryAdmission`. */
export interface DirectoryAdmissionParts {
  readonly ports: Ports
  /** The expected owner of the directory. `diskId` is used only if the directory is new. */
  readonly identity: Identity
  /** All participants, including this one. */
  readonly contacts: Readonly<Record<NodeId, string>>
  /** Called if the `peers` file cannot be written. The participant must then stop. */
  failed(error: DiskError): void
}

/**
 * Admits participants by their disk IDs. A participant whose disk was wiped has forgotten its promises, and must not
 * rejoin under its old name. A new disk therefore participates only after all others have accepted it, and each
 * participant remembers the others' disks. These are rules 1 and 2 of "Disk identity" in docs/contribute/membership.md.
 *
 * The identity is written before the journal. A journal without an identity means damage, and so does an admitted disk
 * without a journal.
 */
export class DirectoryAdmission implements Admission {
  private readonly parts: DirectoryAdmissionParts
  private readonly directory: Directory
  private readonly knownDisks: KnownDisks
  private identity: Identity | undefined
  /** All others have accepted this disk, and that fact is durable. */
  private isAdmitted = false
  private start: (() => void) | undefined

  constructor(parts: DirectoryAdmissionParts) {
    this.parts = parts
    const { ports, contacts, identity } = parts
    this.directory = new Directory(ports.disk, ports.checksum)
    this.knownDisks = new KnownDisks(this.directory, {
      ...identity,
      log: ports.log,
      membership: simpleMembership(Object.keys(contacts), contacts),
      isMember: (id) => Object.hasOwn(contacts, id),
      admitsStranger: () => true,
      confirmed: () => {
        this.isAdmitted = true
        this.start?.()
      },
      peerWelcomed: () => undefined,
      failed: (error) => parts.failed(error),
    })
  }

  get diskId(): string | undefined {
    return this.identity?.diskId
  }

  open(hasJournal: boolean, done: (refused: Halt | undefined) => void): void {
    runOpening(this.readDirectory(hasJournal), done)
  }

  private *readDirectory(hasJournal: boolean): Task<Halt | undefined> {
    const { directory } = this
    const { identity, ports } = this.parts
    const found = yield* resultOf<Identity | undefined>((done) => directory.readIdentity(done))
    const mismatch = found && mismatchOf(found, identity)
    if (mismatch !== undefined) return mismatch
    if (found === undefined) {
      if (hasJournal) return corrupt('the directory has a journal but no "identity" file')
      yield* writeIdentityFiles(directory, identity)
      ports.log.info('formatted an empty directory', identity)
    }
    this.identity = found ?? identity
    const peers = yield* resultOf<Peers | undefined>((done) => directory.readPeers(done))
    if (peers === undefined) return corrupt('the directory has no "peers" file')
    if (peers.confirmed && !hasJournal) return corrupt('the directory has lost its journal')
    this.isAdmitted = peers.confirmed
    this.knownDisks.restore(peers)
    // The process may have crashed between a rename and its sync. A power loss could then undo what was just read.
    return yield* resultOf((done) => ports.disk.syncDirectory(done))
  }

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    if (Object.hasOwn(this.parts.contacts, hello.from)) return this.knownDisks.greeted(hello, answer)
    answer({ code: 'unknown-member', message: `${JSON.stringify(hello.from)} is not one of the participants` })
  }

  welcomed(by: NodeId): void {
    this.knownDisks.handshakeAccepted(by)
  }

  refused(by: NodeId, { code, message }: Refusal): Halt | undefined {
    const { self } = this.parts.identity
    if (code === 'lost-disk')
      return {
        code,
        message: `${by} reports that ${self} has lost its disk, and with it its promises: restore the directory from a copy`,
      }
    if (code === 'running-elsewhere') return { code, message: `${message} (reported by ${by}): stop one of them` }
    return undefined
  }

  onceAdmitted(start: () => void): void {
    this.start = start
    if (this.isAdmitted) start()
  }
}

function mismatchOf(found: Identity, wanted: Identity): Halt | undefined {
  for (const [field, what] of [
    ['protocol', 'was written by the protocol'],
    ['self', 'belongs to the participant'],
    ['cluster', 'belongs to the group'],
  ] as const) {
    if (found[field] === wanted[field]) continue
    const message = `this directory ${what} ${found[field]}, not ${wanted[field]}: use another directory, or the original settings`
    return { code: 'incompatible', message }
  }
  return undefined
}

function corrupt(what: string): Halt {
  return { code: 'corrupt', message: `${what}: restore the directory from a copy` }
}
