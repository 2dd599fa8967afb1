import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { messageOf, UsageError } from '../../base/exit.ts'
import { packagePath, readPackageFile } from '../../base/package-files.ts'
import { moduleOf } from '../simulate/protocol-file.ts'
import type { Solution } from './exercise.ts'

// The files that `synod exercise` reads and writes: the student's solution, and the replay file of a failed check.

/** Copies the exercise's skeleton to `file`, but never replaces a file. Throws `UsageError`. */
export function writeSkeleton(name: string, file: string): void {
  if (!/\.m?ts$/.test(file))
    throw new UsageError(
      `${file} does not exist. To start from the skeleton, name a TypeScript file, such as ${name}.mts`,
    )

  const skeleton = readPackageFile(packagePath(`src/study/exercise/skeletons/${name}.mts`))
  try {
    writeFileSync(file, skeleton, { flag: 'wx' })
  } catch (cause) {
    throw new UsageError(`${file} cannot be written: ${messageOf(cause)}`, { cause })
  }
}

/** Imports the student's file, and returns its class. Throws `UsageError`. */
export async function loadSolution(file: string, className: string): Promise<Solution> {
  const { [className]: solution } = await moduleOf(file)
  if (typeof solution === 'function') return solution as Solution

  throw new UsageError(
    `${file} has no \`export class ${className}\`. To start from the skeleton, name a file that does not exist yet`,
  )
}

/**
 * Writes a replay file. It overwrites an earlier replay file, but never a file of another kind. Returns undefined on
 * success, and otherwise the reason for the failure.
 */
export function saveReplay(file: string, text: string): string | undefined {
  try {
    // A replay file is a JSON object whose first key is "synod".
    const isOtherFile = existsSync(file) && !/^\{\s*"synod":/.test(readFileSync(file, 'utf8'))
    if (isOtherFile) return `${file} exists, and is not a replay file`

    writeFileSync(file, text)
    return undefined
  } catch (error) {
    return messageOf(error)
  }
}
