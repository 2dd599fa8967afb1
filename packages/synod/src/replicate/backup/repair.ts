import { constants, copyFile, mkdir, open, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { faultModels } from '../../assembly/names/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { certificatesIn } from '../../runtime/member-tls.ts'
import { OwnCredentials } from '../../runtime/tls/own-credentials.ts'
import { peerTls } from '../../runtime/tls/peer-tls.ts'
import { lockDirectory, nativeChecksum, syncDirectory } from '../../runtime/index.ts'
import { memberIn, type StoppedMember } from './stopped-member.ts'
import { checkKind } from '../setup/kind-marker.ts'
import { loneId, nameIn } from '../base/names.ts'
import { checkOptions } from '../setup/check-options.ts'
import { peerKeys } from '../setup/member-secret.ts'
import { silent, type ReplicateOptions } from '../options.ts'
import { quarantineFiles } from '../agreement/quarantine.ts'
import { checkQuorum } from './repair-quorum.ts'

/** The files that a repair moves away: the member's copy of the replicated state, and what was derived from it. */
const movedFiles = /^(?:snapshot-|increment-|state\.sqlite|diverged-|outcomes$|unconfirmed$)/
/**
 * The files that stay in the data directory, such as the journal and the member's identity. They are copied to where
 * the state is moved, so that `backupFromDirectory` can still read the old state there.
 */
const copiedFiles = /^(?:journal-|kind-|(?:identity|peers|openings|watermarks|diverged|damaged)$)/

/**
 * Implements `repairFromPeers`, for a stopped member whose state is wrong or damaged. It moves that state to a
 * subdirectory, and returns the subdirectory's path. It also creates the file `repairing`, which tells the member at
 * its next start to get the state from a peer.
 *
 * A member does not start while its directory has a _quarantine file_, named `diverged` or `damaged`. The repair keeps
 * one in place until its last step. So after an interruption the member does not start, and another call continues.
 */
export async function repair<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): Promise<string> {
  // The directory's own identity must match that name.
  const { urls } = checkOptions(options)
  const { data, node } = options
  const code = new MachineCode(options.machine)
  const member = await memberIn(data, node)
  // The ID of a member that began without `members` does not show its name.
  if (member.self !== loneId && nameIn(member.self) !== node)
    throw new TypeError(
      `data: ${data} belongs to member ${nameIn(member.self)}, not to ${node}: correct \`data\` or \`node\``,
    )

  const lock = await lockDirectory(data)
  try {
    // The directory must belong to this kind of state machine, such as SQLite.
    checkKind(data, await readdir(data), code)

    // The member does not vote during its repair, so the repair can finish only if the other voters form a quorum.
    // Contact them to make sure of that, before anything is moved.
    const certificates = certificatesIn(options)
    const certificateTls = certificates && peerTls(new OwnCredentials(certificates, silent), Object.keys(urls))
    await checkQuorum(node, member, urls, peerKeys(options) ?? certificateTls)

    const asideDirectory = await setAside(data)
    checkNoSavedState(code, member, data, asideDirectory)
    return await allowStart(data, asideDirectory)
  } finally {
    lock.release()
  }
}

/** Moves the state to the subdirectory `before-repair.partial`, and returns its path. `allowStart` renames it later. */
async function setAside(data: string): Promise<string> {
  const names = await readdir(data)
  const asideDirectory = join(data, 'before-repair.partial')

  // If this function is interrupted, the member must not start with half of its state. So make sure that there is a
  // quarantine file. `quarantineFiles.corrupt` is the one named `damaged`.
  if (!Object.values(quarantineFiles).some((name) => names.includes(name)))
    await writeFile(join(data, quarantineFiles.corrupt), 'its repair was interrupted\n', { mode: 0o600 })
  await mkdir(asideDirectory, { recursive: true, mode: 0o700 })
  syncDirectory(data)

  for (const name of names.filter((file) => copiedFiles.test(file)))
    await copyDurably(join(data, name), join(asideDirectory, name))

  // An interrupted call may already have moved a file, and an attempt to start may then have created an empty database
  // with the same name. That one is deleted, so that it does not overwrite the real one.
  const alreadyMoved = await readdir(asideDirectory)
  for (const name of names.filter((file) => movedFiles.test(file))) {
    if (alreadyMoved.includes(name)) await rm(join(data, name))
    else await rename(join(data, name), join(asideDirectory, name))
  }

  syncDirectory(asideDirectory)
  return asideDirectory
}

/**
 * `setAside` moves only the files of Synod's own storages. A custom storage may have others, so this opens the storage,
 * and throws if it still finds a saved state.
 */
function checkNoSavedState(code: MachineCode, { protocol }: StoppedMember, data: string, asideDirectory: string): void {
  const { isByzantine } = faultModels[protocol]
  const storage = code.machine.open({ directory: data, isByzantine, checksum: nativeChecksum })
  try {
    if (storage.files?.saved() !== undefined)
      throw new Error(`the storage keeps its own files in ${data}: move them to ${asideDirectory}, and call this again`)
  } finally {
    storage.close()
  }
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE)
  const file = await open(to, 'r+')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Lets the member start again, and returns the final path of its old state. */
async function allowStart(data: string, asideDirectory: string): Promise<string> {
  // Each repair gets the next free number: `before-repair-1`, `before-repair-2`, and so on. Other files count as 0.
  const earlierNumbers = (await readdir(data)).map((name) => Number(/^before-repair-(\d+)$/.exec(name)?.[1] ?? 0))
  const finalDirectory = join(data, `before-repair-${Math.max(...earlierNumbers) + 1}`)
  await rename(asideDirectory, finalDirectory)

  // `repairing` must be durable before the quarantine file is removed, or the member could start as if it needed no
  // repair.
  await writeFile(join(data, 'repairing'), '', { mode: 0o600 })
  syncDirectory(data)
  for (const name of Object.values(quarantineFiles)) await rm(join(data, name), { force: true })
  syncDirectory(data)
  return finalDirectory
}
