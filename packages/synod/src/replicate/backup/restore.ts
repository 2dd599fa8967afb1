import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { engines } from '../../assembly/index.ts'
import { defaultEngine } from '../../assembly/names/index.ts'
import { encodeUtf8, messageOf, present, sha256, type DiskError, type Halt } from '../../core/index.ts'
import { MachineCode, ReplicatedMachine } from '../../machine/index.ts'
import { defaultMemberOptions, formatRestored, restoredSnapshot } from '../../member/index.ts'
import { snapshotName, SnapshotWriter } from '../../member/index.ts'
import { createDirectory, lockDirectory, nativeChecksum, NodeDisk } from '../../runtime/index.ts'
import { initialIdentity } from '../identity.ts'
import { restoredMarker } from '../lineage.ts'
import { checkOptions, type ReplicateOptions } from '../options.ts'
import { check, readBackup, reportingErrors } from './backup-file.ts'

/**
 * Implements `restoreFromBackup`. It checks that the machine can load the backup, copies it into the empty directory as
 * a snapshot, and formats a journal that begins after that snapshot.
 */
export async function restore<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  file: string,
): Promise<void> {
  const { urls } = checkOptions(options)
  const { node, data, engine = defaultEngine } = options
  if (options.join === true)
    throw new TypeError('join: a joining member gets its data from its peers, not from a backup')

  // The first pass only verifies the file, and computes its digest.
  const digest = await readBackup(file, () => undefined)
  const initial = initialIdentity({ node, engine, urls, publicKeys: options.signing?.publicKeys })
  // Members of the old cluster, and members that were restored from another backup, are refused as peers.
  const cluster = sha256(encodeUtf8(`${initial.cluster} ${digest}`)).slice(0, 16)
  const { codec, restored, faultModel } = engines[engine]
  const beginning = restored(restoredSnapshot(present(initial.membership, 'there are members')), () => digest)

  await inEmptyDirectory(data, async (disk) => {
    await checkLoadable(file, new MachineCode(options.machine), join(data, 'trial'), faultModel.isByzantine)

    // Leave the marker with which the cluster notices the restore, and skips effect IDs that may have been used.
    check(disk.write(restoredMarker, 0, new Uint8Array()))
    check(await new Promise<DiskError | undefined>((done) => disk.sync(restoredMarker, done)))

    // Copy the backup into a snapshot file.
    const writer = new SnapshotWriter(disk, snapshotName(beginning.snapshot), nativeChecksum)
    let failure = writer.head(beginning.snapshot)
    const copied = await readBackup(file, (chunk) => void (failure ??= writer.piece(chunk)))
    if (copied !== digest) throw new Error(`${file} was replaced during the restore: try again`)
    check(failure ?? writer.end())
    check(await new Promise<DiskError | undefined>((done) => disk.sync(writer.name, done)))

    // Write the member's identity, and a journal that begins after the snapshot.
    const identity = { cluster, self: node, diskId: randomBytes(16).toString('hex'), protocol: codec.protocol }
    const journal = { codec, segmentBytes: defaultMemberOptions.segmentBytes, random: Math.random }
    const member = { ...beginning, ...journal, disk, checksum: nativeChecksum, identity }
    check(await new Promise<DiskError | undefined>((done) => formatRestored(member, done)))
  })
}

/** Loads a backup into the machine, and throws if that fails. `directory` is created for its files, and removed again. */
async function checkLoadable(file: string, code: MachineCode, directory: string, isByzantine: boolean): Promise<void> {
  const options = { directory, isByzantine, checksum: nativeChecksum }
  const halt = ({ cause }: Halt): never => {
    throw cause
  }
  const explain = (error: unknown): string => `${file} cannot be restored with this machine: ${messageOf(error)}`

  let machine: ReplicatedMachine | undefined
  await mkdir(directory)
  try {
    machine = new ReplicatedMachine({ code, options, halt, enter: (call) => call() })
    const sink = reportingErrors(machine.install(), explain)
    await readBackup(file, (bytes) => sink.write(bytes))
    // `prepare` works in steps, and returns true while more remain.
    while (sink.prepare?.() === true) await sleep(0)
    sink.finish()

    // A cluster that cannot run the backup's version would be unable to serve if the migration failed.
    const { state } = machine
    const failure = state.awaitsMigration ? state.tryMigration(Date.now()) : undefined
    if (failure !== undefined) throw new Error(explain(failure.message))
  } finally {
    machine?.close()
    await rm(directory, { recursive: true })
  }
}

/** Locks the directory, and calls `write` if it is empty. Leaves it empty again if `write` fails. */
async function inEmptyDirectory(directory: string, write: (disk: NodeDisk) => Promise<void>): Promise<void> {
  createDirectory(directory)
  const lock = await lockDirectory(directory)
  try {
    const [found] = await filesIn(directory)
    if (found !== undefined)
      throw new TypeError(`data: ${directory} contains ${found}, but a restore needs an empty directory: move it away`)

    const disk = new NodeDisk(
      directory,
      (call) => call(),
      () => false,
    )
    try {
      await write(disk)
    } catch (error) {
      await disk.close()
      for (const name of await filesIn(directory)) await rm(join(directory, name))
      throw error
    }
    await disk.close()
  } finally {
    lock.release()
  }
}

async function filesIn(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name !== 'lost+found' && !name.startsWith('.'))
}
