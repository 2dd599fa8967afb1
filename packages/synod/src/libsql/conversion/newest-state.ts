/**
 * Finds the state with every write that a stopped cluster has acknowledged: that of the member that a majority would
 * elect.
 *
 * @module
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { majority, type Membership } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import type { Survivor, SurvivorChoice } from '../../member/index.ts'
import { chooseBackup, survivorIn } from '../../replicate/backup/backup-file.ts'
import { backUpNewest } from '../../replicate/backup/recover.ts'
import type { StoppedMember } from '../../replicate/backup/stopped-member.ts'
import { nameOf } from '../../replicate/base/names.ts'
import { convertingMachine } from './converting-machine.ts'

/** A directory with the files of an unconverted member. The caller has locked it. */
export interface OldMember {
  readonly data: string
  readonly member: StoppedMember
}

export interface NewestState {
  /** A backup with that state. */
  readonly file: string
  readonly membership: Membership
  /** The members whose logs were compared. */
  readonly members: readonly string[]
  /** Undefined if there was only one member to choose. */
  readonly choice: SurvivorChoice | undefined
}

/** Chooses among the `backups` of stopped members, or without any, among the `directories`. */
export async function newestState(
  directories: readonly OldMember[],
  backups: readonly string[],
  scratch: string,
): Promise<NewestState> {
  const ownBackup = join(scratch, 'backup')
  if (backups.length === 0) {
    const choice = await backUp(directories, ownBackup)
    const members = directories.map(({ member }) => member.self)
    return checkedState(ownBackup, choice, members)
  }

  // Every machine must make the same choice, so the directories only confirm that their backups are current.
  const choice = await chooseBackup(backups)
  const survivors: Survivor[] = []
  for (const file of backups) survivors.push(await intactSurvivorIn(file, file))

  for (const directory of directories) {
    await backUp([directory], ownBackup)
    checkCurrent(directory.data, await intactSurvivorIn(ownBackup, directory.data), survivors)
    rmSync(ownBackup)
  }

  const members = survivors.map(({ member }) => member)
  return checkedState(choice.chosen, choice, members)
}

async function backUp(directories: readonly OldMember[], file: string): Promise<SurvivorChoice | undefined> {
  const stopped = directories.map((directory) => ({ ...directory, skipDamaged: false }))
  const { choice } = await backUpNewest(stopped, new MachineCode(convertingMachine()), file)
  return choice
}

/** `source` names the origin of the backup in an error. */
async function intactSurvivorIn(file: string, source: string): Promise<Survivor & { readonly membership: Membership }> {
  const survivor = await survivorIn(file)
  if (survivor?.membership === undefined)
    throw new Error(`the member of ${source} is damaged, has diverged, or is being repaired: convert the others`)
  return { ...survivor, membership: survivor.membership }
}

function checkCurrent(data: string, own: Survivor, survivors: readonly Survivor[]): void {
  const fields = ['cluster', 'member', 'term', 'index', 'unordered'] as const
  if (survivors.some((survivor) => fields.every((field) => survivor[field] === own[field]))) return

  throw new Error(
    `none of the backups is a current one of ${data}: stop all members, and write a new backup on each with ` +
      '`synod replicate backup FILE --data DIRECTORY`',
  )
}

/** Throws unless `file`, the newest backup of these `members`, must have every committed entry. */
async function checkedState(
  file: string,
  choice: SurvivorChoice | undefined,
  members: readonly string[],
): Promise<NewestState> {
  const { membership } = await intactSurvivorIn(file, choice?.chosen ?? 'this directory')

  // While the membership changes, an election needs a majority of the old voters too.
  for (const voters of [membership.voters, membership.outgoing].filter(({ length }) => length > 0)) {
    const missing = voters.filter((voter) => !members.includes(voter))
    if (voters.length - missing.length >= majority(voters.length)) continue

    throw new Error(
      `only a majority of the ${voters.length} voters is sure to have every acknowledged write: add the directories or ` +
        `the backups of ${missing.map((id) => nameOf(id, membership)).join(' and ')}. If they are lost, recover what ` +
        'is left with `synod replicate import`',
    )
  }

  // The only voter has no other log to merge with its own.
  const doubts = choice?.warnings ?? []
  if (doubts.length > 0 && members.length > 1)
    throw new Error(`${doubts.join('; ')}. Start the members on Synod 0.5.0, and stop them while no client writes`)

  return { file, membership, members, choice }
}
