import { existsSync, writeFileSync } from 'node:fs'
import { ArtefactUnreadable, readArtefact, writeArtefact, type Artefact } from 'synod/internal/simulator'
import { messageOf, UsageError } from '../../../base/exit.ts'
import { readText } from '../../../base/input.ts'
import { NotText } from '../../../base/text-decoding.ts'
import { checkWritable } from '../../../terminal/check-writable.ts'
import { withTape, type Tape } from '../../play/tape-format.ts'

// Reads and writes the replay files of `synod simulate`, which hold the plan of a failed run. The flag for such a file
// is `--artefact`, and its parsed form is an `Artefact`.

/** Throws `UsageError` if the text is not a replay file. `checkPlan` validates its plan later. */
export function artefactIn(file: string, text: string): Artefact {
  try {
    return readArtefact(text)
  } catch (error) {
    if (!(error instanceof ArtefactUnreadable)) throw error
    throw new UsageError(`${file} cannot be replayed: ${error.message}`)
  }
}

/**
 * Checks, before a campaign starts, that a failed run can be saved as the new file `file`. Throws `UsageError` if not.
 *
 * On its own, `--artefact` names a file to replay. Together with certain `flags`, such as `--seeds`, it names an output
 * file instead. If that file exists, the user may have meant to replay it, so it must not be overwritten.
 */
export function checkNewOutputFile(file: string, flags: readonly string[]): void {
  if (existsSync(file)) {
    const because = flags.join(' and ')
    throw new UsageError(
      `${file} already exists. With ${because}, --artefact names a new file for the failed run. ` +
        `To replay the file, omit ${because}; otherwise choose another name, or remove the file`,
    )
  }
  checkWritable(file)
}

/**
 * The check just before writing. It is more lenient than `checkNewOutputFile`, because a file with the default name may
 * be left from an earlier campaign. Such a replay file may be overwritten, but any other file causes a `UsageError`.
 */
function checkOverwritable(file: string): void {
  if (existsSync(file)) {
    try {
      readArtefact(readText(file))
    } catch (error) {
      if (!(error instanceof ArtefactUnreadable || error instanceof NotText)) throw error
      throw new UsageError(
        `${file} is not overwritten, because it is not a replay file of this version: choose another --artefact`,
      )
    }
  }
  checkWritable(file)
}

/**
 * Writes a replay file, and returns its size in bytes. `tape` is the recording of a user's protocol, null if that run
 * was too long to record, and undefined for a built-in protocol. Throws `UsageError`.
 */
export function writeArtefactFile(
  file: string,
  artefact: Parameters<typeof writeArtefact>[0],
  tape?: Tape | null,
): number {
  checkOverwritable(file)

  const text = writeArtefact(artefact)
  const bytes = Buffer.from(tape === undefined ? text : withTape(text, tape))
  try {
    writeFileSync(file, bytes)
  } catch (error) {
    throw new UsageError(`${file} cannot be written: ${messageOf(error)}`)
  }
  return bytes.length
}
