/**
 * Turns the directories of a stopped cluster that has replicated statements into those of a new one with pages.
 * README.md explains why that loses nothing.
 *
 * @module
 */
import { existsSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { encodeUtf8, membersOf, messageOf, present, sha256, simpleMembership } from '../../core/index.ts'
import type { Membership } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { readContact, writeContact, type SurvivorChoice } from '../../member/index.ts'
import { readBackup } from '../../replicate/backup/backup-file.ts'
import { writeFounder } from '../../replicate/backup/restored-member.ts'
import { memberIn, membershipIn } from '../../replicate/backup/stopped-member.ts'
import { HaltedAtStart, lockDirectory, type DirectoryLock } from '../../runtime/index.ts'
import type { StartWaits } from '../../runtime/start-waits.ts'
import { libsqlMachine } from '../storage/machine.ts'
import { convertBackup } from '../transfer/convert-backup.ts'
import { abandonExchange, beginExchange, commitExchange, finishExchange } from './exchange.ts'
import { isFreshlyConverted, oldMemberIn } from './exchange.ts'
import { newestState, type OldMember } from './newest-state.ts'
import { holdsStatements, mayLagBehindSwitch, waysToConvert } from './old-directory.ts'

/** The result of `convertDirectories`. */
export interface Converted {
  /** The directories that now belong to the new cluster. It is empty if there was nothing to convert. */
  readonly directories: readonly string[]
  /** The new cluster's ID. It must be the same on all machines. */
  readonly cluster: string | undefined
  /** The directories of members that do not vote, which are unchanged. They must be added to the new cluster. */
  readonly nonVoters: readonly string[]
  readonly choice: SurvivorChoice | undefined
}

/**
 * Implements `synod replicate convert`. `paths` are the data directories on this machine. If they are not those of all
 * members, it also has a backup from each member's directory.
 */
export async function convertDirectories(paths: readonly string[]): Promise<Converted> {
  for (const path of paths) if (!existsSync(path)) throw new TypeError(`${path} does not exist`)

  const distinctPaths = [...new Set(paths.map((path) => resolve(path)))]
  const directories = distinctPaths.filter((path) => statSync(path).isDirectory())
  const backups = distinctPaths.filter((path) => !directories.includes(path))
  if (directories.length === 0) throw new TypeError('name the data directory of at least one member')
  for (const data of directories) checkOwner(data)

  const locks: DirectoryLock[] = []
  try {
    for (const data of directories) locks.push(await lockDirectory(data))
    for (const data of directories) finishExchange(data)
    return await convertLocked(directories, backups)
  } finally {
    for (const lock of locks) lock.release()
  }
}

/** The new files belong to this process's user, and a member that runs as another could not read them. */
function checkOwner(data: string): void {
  const owner = statSync(join(data, 'identity'), { throwIfNoEntry: false })?.uid
  const user = process.getuid?.()
  if (owner === undefined || user === undefined || owner === user) return

  throw new Error(`${data} belongs to the user with the ID ${owner}: run the command as that user`)
}

/** Converts the directory of a single member that is about to start. Throws for that of a member with peers. */
export async function convertAtStart(data: string, listsPeers: boolean, waits: StartWaits): Promise<void> {
  const lock = await lockDirectory(data, waits)
  try {
    finishExchange(data)
    if (!holdsStatements(data)) return

    const member = await memberIn(data)
    const membership = await membershipIn(data, member)
    const isSingle = !listsPeers && membership !== undefined && membersOf(membership).join() === member.self

    if (isSingle) await convertSingle(data, waits)
    else if (!mayLagBehindSwitch(data)) throw refusal(data)
  } finally {
    lock.release()
  }
}

async function convertSingle(data: string, { log }: StartWaits): Promise<void> {
  log.info('converting the database of Synod 0.3.0 to pages', { data })
  try {
    await convertLocked([data], [])
  } catch (cause) {
    throw new Error(`cannot convert the database of Synod 0.3.0 in ${data}: ${messageOf(cause)}`, { cause })
  }
  log.warn(`converted the database to pages. Delete ${oldMemberIn(data)} once you no longer need the old files`)
}

function refusal(data: string): Error {
  const message =
    `${data} belongs to a cluster that replicates statements, as Synod 0.3.0 does, and was not changed. ` +
    `${waysToConvert}. If the other members already replicate pages, start this one with an empty directory`
  return new HaltedAtStart({ code: 'incompatible', message })
}

async function convertLocked(directories: readonly string[], backups: readonly string[]): Promise<Converted> {
  const oldMembers: OldMember[] = []
  for (const data of directories) oldMembers.push(await oldMemberOf(data))

  // Backups stand for other machines, which may have statements. Their new cluster would then wait for this member.
  const isNeeded = backups.length > 0 || directories.some(holdsStatements) || directories.some(isFreshlyConverted)
  if (!isNeeded) return { directories: [], cluster: undefined, nonVoters: [], choice: undefined }
  checkNoneHasRun(directories)

  try {
    const places = directories.map(beginExchange)
    const { scratch } = present(places[0], 'there is a directory')
    const { file: newest, membership, members, choice } = await newestState(oldMembers, backups, scratch)

    // The newest member may have switched to pages already.
    const target = join(scratch, 'converted')
    const file = (await convertBackup(newest, target, { isOnlyCopy: true })) ? target : newest
    const digest = await readBackup(file, () => undefined)

    // Members that have other bytes, or were not converted, have another ID, and are refused as peers.
    const founders = foundersOf(membership, members)
    const oldCluster = present(oldMembers[0], 'there is a directory').member.cluster
    const cluster = sha256(encodeUtf8(JSON.stringify([oldCluster, founders, digest]))).slice(0, 16)

    // A full disk must be noticed before any directory changes.
    const code = new MachineCode(libsqlMachine())
    const converted: string[] = []
    for (const [at, data] of directories.entries()) {
      const { self, protocol: engine } = present(oldMembers[at], 'each directory has a member').member
      if (!founders.voters.includes(self)) continue

      const { target: newFiles } = present(places[at], 'each directory has a place')
      const founder = { data: newFiles, code, engine, cluster, self, membership: founders }
      await writeFounder(founder, { file, digest, needsArchiveCheck: false })
      converted.push(data)
    }

    for (const data of converted) commitExchange(data)
    return {
      directories: converted,
      cluster,
      nonVoters: directories.filter((data) => !converted.includes(data)),
      choice,
    }
  } finally {
    for (const data of directories) abandonExchange(data)
  }
}

/** A conversion that is repeated begins with the same files as the first. */
async function oldMemberOf(directory: string): Promise<OldMember> {
  const data = isFreshlyConverted(directory) ? oldMemberIn(directory) : directory
  return { data, member: await memberIn(data) }
}

/** A converted member that has run may have newer writes than the old files, and those must not be overwritten either. */
function checkNoneHasRun(directories: readonly string[]): void {
  const data = directories.find((directory) => existsSync(oldMemberIn(directory)) && !isFreshlyConverted(directory))
  if (data === undefined) return

  throw new Error(
    holdsStatements(data)
      ? `${oldMemberIn(data)} is left from an earlier conversion: move it away`
      : `${data} was converted, and its member has run since. If the converted members have a quorum, start the others ` +
          'with empty directories. Otherwise convert the others without it, and then empty this one',
  )
}

/**
 * A new cluster waits for all its founders, so those are only the voters that are `available`. They keep their IDs, names
 * and addresses. All else in their contacts belongs to the old cluster.
 */
function foundersOf({ voters: allVoters, contacts }: Membership, available: readonly string[]): Membership {
  const voters = allVoters.filter((id) => available.includes(id))
  const newContacts = voters.map((id) => {
    const { name, peerUrls } = readContact(contacts[id])
    return [id, writeContact({ name, peerUrls })] as const
  })
  return simpleMembership(voters, Object.fromEntries(newContacts))
}
