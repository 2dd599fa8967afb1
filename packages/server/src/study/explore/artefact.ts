import { existsSync, writeFileSync } from 'node:fs'
import { ExplorationUnreadable, isExploration, readExploration, type Exploration } from 'synod/internal/explorer'
import { messageOf, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { checkWritable } from '../../terminal/check-writable.ts'

// Reads and writes the replay files of `synod explore`, which hold a counterexample. The flag for such a file is
// `--artefact`, and its parsed form is an `Exploration`.

/**
 * Checks that a counterexample may be saved in `file`, and throws `UsageError` if not. An existing file may be
 * overwritten only if it is an earlier replay file of `synod explore`, in any version of the format.
 */
export function checkOutputPath(file: string): void {
  if (existsSync(file) && !isExploration(readText(file)))
    throw new UsageError(
      `${file} is not overwritten, because it is not a replay file from synod explore: choose another --artefact`,
    )
  checkWritable(file)
}

/** Writes a replay file to a path that `checkOutputPath` has accepted. Throws `UsageError`. */
export function writeExplorationFile(file: string, text: string): void {
  try {
    writeFileSync(file, text)
  } catch (error) {
    throw new UsageError(`${file} cannot be written: ${messageOf(error)}`)
  }
}

/** Parses the text of a file. Throws `UsageError` if it is not a model checker replay file. */
export function explorationIn(file: string, text: string): Exploration {
  try {
    return readExploration(text)
  } catch (error) {
    if (!(error instanceof ExplorationUnreadable)) throw error

    const isFromSimulator = text.startsWith('{"synod":"artefact"')
    const hint = isFromSimulator ? ' It comes from the simulator: use synod simulate --artefact' : ''
    throw new UsageError(`${file} cannot be replayed: ${error.message}${hint}`)
  }
}
