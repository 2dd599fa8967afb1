import { randomBytes } from 'node:crypto'
import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { engines } from '../../assembly/index.ts'
import { defaultEngine, type EngineName } from '../../assembly/names/index.ts'
import { encodeUtf8, messageOf, present, sha256 } from '../../core/index.ts'
import type { Digest, DiskError, Halt, Membership, NodeId } from '../../core/index.ts'
import { MachineCode, ReplicatedMachine } from '../../machine/index.ts'
import { defaultMemberOptions, formatRestored, restoredSnapshot } from '../../member/index.ts'
import { snapshotName, SnapshotWriter } from '../../member/index.ts'
import { nativeChecksum, NodeDisk } from '../../runtime/index.ts'
import { uncheckedMark } from './archive-check.ts'
import { initialIdentity, needsRandomId } from '../setup/identity.ts'
import { restoredMarker } from '../base/lineage.ts'
import { withMark, type FoundingMark } from '../joining/founding-mark.ts'
import { checkOptions } from '../setup/check-options.ts'
import { readJoin } from '../setup/join-option.ts'
import type { ReplicateOptions } from '../options.ts'
import { reportingErrors } from '../base/reporting-errors.ts'
import { readBackup } from './backup-file.ts'

/** A backup that `readBackup` has accepted. */
interface VerifiedBackup {
  readonly file: string
  readonly digest: Digest
  /** A hash that all members of the new cluster must share. */
  readonly origin: string
  /** Set if the member's archive is unknown, so that its first start must look for newer writes there. */
  readonly needsArchiveCheck: boolean
  readonly foundingMark?: FoundingMark
}

/** One of the initial members of a new cluster. */
interface Founder {
  readonly data: string
  readonly code: MachineCode
  readonly engine: EngineName
  readonly cluster: string
  readonly self: NodeId
  readonly membership: Membership
}

/**
 * Writes the files of a member whose state is the backup. The caller has locked the directory, which is empty, and
 * removes the temporary files in `scratch`.
 */
export async function writeRestoredMember<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  backup: VerifiedBackup,
  scratch: string,
): Promise<void> {
  const { origin, foundingMark } = backup
  const { urls } = checkOptions(options)
  const { node, data, engine = defaultEngine } = options

  // The ID and the membership that a cluster with these options would have if it started empty.
  const freshCluster = initialIdentity({ node, engine, urls, publicKeys: options.signing?.publicKeys })

  // The cluster ID includes the backup's origin. Members of the old cluster, and members that were restored from
  // another backup, thus have another ID, and are refused as peers.
  const derivedId = sha256(encodeUtf8(`${freshCluster.cluster} ${origin}`)).slice(0, 16)
  const sharedId = withMark(derivedId, foundingMark)
  const cluster = needsRandomId(readJoin(options.join), urls) ? randomBytes(8).toString('hex') : sharedId

  const code = new MachineCode(options.machine)
  const membership = present(freshCluster.membership, 'there are members')
  const founder = { data, code, engine, cluster, self: freshCluster.self, membership }

  const converted = join(scratch, 'converted')
  const isOnlyCopy = membership.voters.length === 1
  const isConverted = await code.machine.convertBackup?.(backup.file, converted, { isOnlyCopy })
  if (isConverted !== true) return writeFounder(founder, backup)

  await writeFounder(founder, { ...backup, file: converted, digest: await readBackup(converted, () => undefined) })
}

/** Like `writeRestoredMember`, for a member whose identity the caller has chosen. */
export async function writeFounder(
  { data, code, engine, cluster, self, membership }: Founder,
  { file, digest: backupDigest, needsArchiveCheck }: Omit<VerifiedBackup, 'origin'>,
): Promise<void> {
  // The backup becomes the snapshot at index 1 and term 1, as if the first log entry had produced it. Each consensus
  // engine has its own way to start from there, so `restored` returns the snapshot's final ID and the journal's first
  // record. It asks for the digest of the state only if the engine needs one.
  const { codec, restored, faultModel } = engines[engine]
  const firstSnapshotId = restoredSnapshot(membership)
  const initialLog = restored(firstSnapshotId, () => backupDigest)

  await withDisk(data, async (disk) => {
    await checkLoadable(file, code, join(data, 'trial'), faultModel.isByzantine)

    // Each effect (work outside the state that a command requests) has an ID. The old cluster may have used further IDs
    // after the backup. This file tells the new cluster that it was restored, so that it skips those IDs.
    throwIfError(disk.write(restoredMarker, 0, encodeUtf8(needsArchiveCheck ? uncheckedMark : '')))
    await completed((done) => disk.sync(restoredMarker, done))

    // Copy the backup into a snapshot file. `head`, `piece` and `end` each write a part, and return an error or
    // undefined. After the first error, `??=` skips the remaining writes.
    const writer = new SnapshotWriter(disk, snapshotName(initialLog.snapshot), nativeChecksum)
    let failure = writer.head(initialLog.snapshot)
    const copiedDigest = await readBackup(file, (chunk) => {
      failure ??= writer.piece(chunk)
    })
    if (copiedDigest !== backupDigest) throw new Error(`${file} was replaced during the restore: try again`)
    throwIfError(failure ?? writer.end())
    await completed((done) => disk.sync(writer.name, done))

    // Write the member's identity, and a journal that begins after the snapshot.
    const identity = { cluster, self, diskId: randomBytes(16).toString('hex'), protocol: codec.protocol }
    const journalOptions = { codec, segmentBytes: defaultMemberOptions.segmentBytes, random: Math.random }
    const restoredMember = { ...initialLog, ...journalOptions, disk, checksum: nativeChecksum, identity }
    await completed((done) => formatRestored(restoredMember, done))
  })
}

/** The disk's operations return their errors instead of throwing them. */
function throwIfError(error: Error | undefined): void {
  if (error !== undefined) throw error
}

/** Starts a disk operation that takes a callback, waits for it, and throws if it has failed. */
async function completed(start: (done: (error: DiskError | undefined) => void) => void): Promise<void> {
  throwIfError(await new Promise<DiskError | undefined>(start))
}

/**
 * Loads a backup into the machine, and throws if that fails. `directory` is created for its files, and removed again.
 */
async function checkLoadable(file: string, code: MachineCode, directory: string, isByzantine: boolean): Promise<void> {
  const options = { directory, isByzantine, checksum: nativeChecksum }
  const halt = ({ cause }: Halt): never => {
    throw cause
  }
  const explain = (error: unknown): string => `${file} cannot be restored with this machine: ${messageOf(error)}`

  let machine: ReplicatedMachine | undefined
  await mkdir(directory)
  try {
    // No member runs this machine. So a halt just throws, and `enter` runs the storage's callbacks directly.
    machine = new ReplicatedMachine({ code, options, halt, enter: (call) => call() })
    // The sink takes the bytes of a snapshot, and makes them the machine's state in `finish`.
    const sink = reportingErrors(machine.install(), explain)
    await readBackup(file, (bytes) => sink.write(bytes))
    while (sink.prepare?.() === true) await sleep(0)
    sink.finish()

    // A backup of an older version of the machine must be migrated before the new cluster can serve. Try that now,
    // while a failure is still harmless.
    const { state } = machine
    const failure = state.awaitsMigration ? state.tryMigration(Date.now()) : undefined
    if (failure !== undefined) throw new Error(explain(failure.message))
  } finally {
    machine?.close()
    await rm(directory, { recursive: true })
  }
}

async function withDisk(directory: string, write: (disk: NodeDisk) => Promise<void>): Promise<void> {
  // No member is running here, so the disk's callbacks are called directly. Its syncs run in the background, and not on
  // the caller's main thread.
  const enter = (call: () => void): void => call()
  const mayBlock = (): boolean => false

  const disk = new NodeDisk(directory, enter, mayBlock)
  try {
    await write(disk)
  } finally {
    await disk.close()
  }
}
