import { dirname, isAbsolute, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isExecutable, packagePath } from '../../base/package-files.ts'
import { synodPathFrom } from './protocol-file.ts'

/** More frames than these seldom help to find a mistake. */
const framesMax = 4

/** Matches `at NAME (FILE:LINE:COLUMN)` and `at FILE:LINE:COLUMN` in a stack trace. */
const framePattern = /^ +at (?:.*? \()?(?<source>.+):(?<position>\d+:\d+)\)?$/gm

/**
 * Returns the places of an error's stack trace that are in a user's code, innermost first, as `FILE:LINE:COLUMN`. The innermost
 * frame is often not among them, because `assert` and the environment throw from within Synod.
 */
export function userFramesOf({ stack = '' }: Error): string[] {
  // The single executable cannot load a user's code.
  if (isExecutable()) return []

  const places: string[] = []
  for (const { groups: { source = '', position } = {} } of stack.matchAll(framePattern)) {
    const file = source.startsWith('file://') ? fileURLToPath(source) : source
    if (isAbsolute(file) && !isSynodsOwn(file)) places.push(`${shortPath(file)}:${position}`)
  }
  return places.slice(0, framesMax)
}

/** Whether a file belongs to this command or to the library. */
function isSynodsOwn(file: string): boolean {
  const folders = [packagePath('src'), packagePath('dist')]

  // The library's entry point is `api/index`, below the folder that has all of its code.
  const entryPoint = synodPathFrom(import.meta.filename)
  if (entryPoint !== undefined) folders.push(dirname(dirname(entryPoint)))

  return folders.some((folder) => file.startsWith(folder + sep))
}

/** A file below the working directory is named relative to it. */
function shortPath(file: string): string {
  const path = relative('', file)
  return path.startsWith('..') ? file : path
}
