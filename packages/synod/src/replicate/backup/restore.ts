import { readSwitch } from '../../core/index.ts'
import type { SurvivorChoice } from '../../member/index.ts'
import type { ReplicateOptions } from '../options.ts'
import { checkOptions } from '../setup/check-options.ts'
import { checkDataPath } from '../setup/data-path.ts'
import { readJoin } from '../setup/join-option.ts'
import { checkBackupAgainstArchive } from './archive-check.ts'
import { chooseBackup, readBackup } from './backup-file.ts'
import { fillOnce } from './import-once.ts'
import { writeRestoredMember } from './restored-member.ts'

/**
 * Implements `restoreFromBackup`. It checks that the machine can load the backup, copies it into the empty directory as
 * a snapshot, and formats a journal that begins after that snapshot. Returns the choice if it was given a list.
 */
export async function restore<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  files: string | readonly string[],
  { acceptLoss }: { readonly acceptLoss?: boolean | undefined },
): Promise<SurvivorChoice | undefined> {
  const acceptsLoss = readSwitch('acceptLoss', acceptLoss)
  checkOptions(options)
  checkDataPath(options.data)
  if (readJoin(options.join) === true)
    throw new TypeError('join: a joining member gets its data from its peers, not from a backup')

  const { data, archive } = options
  let choice: SurvivorChoice | undefined

  // The files are read only in here, so that the directory keeps the mark of a failure.
  const wasFilled = await fillOnce(data, [], async (scratch) => {
    let file = files
    if (typeof file !== 'string') {
      choice = await chooseBackup(file)
      file = choice.chosen
    }

    // Read the whole file once without using its chunks. This verifies the file, and computes its digest.
    const digest = await readBackup(file, () => undefined)
    if (archive !== undefined && !acceptsLoss) await checkBackupAgainstArchive(archive, file)

    const needsArchiveCheck = archive === undefined && !acceptsLoss
    await writeRestoredMember(options, { file, digest, origin: digest, needsArchiveCheck }, scratch)
  })
  if (!wasFilled)
    throw new TypeError(`data: ${data} belongs to a member, but a restore needs an empty directory: move it away`)
  return choice
}
