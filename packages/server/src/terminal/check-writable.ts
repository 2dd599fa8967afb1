import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { messageOf, UsageError } from '../base/exit.ts'

/** Throws `UsageError` if the file cannot be written. Call it before long work whose result goes into the file. */
export function checkWritable(file: string): void {
  const exists = existsSync(file)
  const target = exists ? file : dirname(file)
  try {
    accessSync(target, constants.W_OK)
  } catch (error) {
    throw new UsageError(`${file} cannot be written: ${messageOf(error)}`)
  }

  // An existing file must not be a directory, and the parent of a new file must be one.
  const isDirectory = statSync(target).isDirectory()
  if (exists && isDirectory) throw new UsageError(`${file} cannot be written: ${target} is a directory`)
  if (!exists && !isDirectory) throw new UsageError(`${file} cannot be written: ${target} is not a directory`)
}
