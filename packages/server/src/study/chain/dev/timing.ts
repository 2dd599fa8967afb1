import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isInstance } from 'synod/internal/core'
import { createDirectory } from 'synod/internal/runtime'
import { guarded } from '../../../terminal/dev-directory.ts'
import { CommandError } from '../../../base/exit.ts'
import type { ChainSettings } from './engines.ts'

// Stores a chain's start time and block interval in chain.json, so that `synod chain dev` can resume the chain.

const defaultBlockInterval = 2000

/** The version of the format of chain.json, the file that stores a chain's timing. */
const formatVersion = 2

/** When a chain began, in seconds since 1970, and the milliseconds between its blocks. Neither may ever change. */
type Timing = Pick<ChainSettings, 'time' | 'blockInterval'>

/**
 * Reads the timing of the chain in this directory. If there is no chain, it stores the timing of one that begins now.
 */
export function loadOrCreateTiming(directory: string, requestedInterval: number | undefined): Timing {
  // `guarded` turns an error of the file system into a message for the user.
  return guarded(directory, () => {
    const file = join(directory, 'chain.json')
    createDirectory(directory)
    if (existsSync(file)) return storedTiming(file, requestedInterval)

    const blockInterval = requestedInterval ?? defaultBlockInterval
    const time = Math.floor(Date.now() / 1000)

    // Write under another name and then rename, so that a crash cannot leave half a file.
    const temporary = `${file}-aside`
    writeFileSync(temporary, `${JSON.stringify({ v: formatVersion, time, blockInterval })}\n`, { mode: 0o600 })
    renameSync(temporary, file)
    return { time, blockInterval }
  })
}

/** Throws `CommandError` if the file cannot be understood, or the user has asked for another interval. */
function storedTiming(file: string, requestedInterval: number | undefined): Timing {
  const { v, time, blockInterval: stored } = fieldsIn(readFileSync(file, 'utf8'))
  if (v !== formatVersion || typeof time !== 'number' || typeof stored !== 'number')
    throw new CommandError(`${file} cannot be read by this version: use another --data-dir, or delete ${dirname(file)}`)

  if (requestedInterval === undefined || requestedInterval === stored) return { time, blockInterval: stored }
  throw new CommandError(
    `this chain was created with --block-interval ${stored}: pass that value, use another --data-dir, or delete ${dirname(file)}`,
  )
}

/** Returns no fields if the text is not JSON. */
function fieldsIn(text: string): Readonly<Record<string, unknown>> {
  try {
    return { ...(JSON.parse(text) as object) }
  } catch (error) {
    if (isInstance(error, SyntaxError)) return {}
    throw error
  }
}
