import { readdirSync, readFileSync } from 'node:fs'
import { isError } from 'synod/internal/core'

export interface OpenFiles {
  readonly used: number
  readonly limit: number
}

/** The number of this process's open file descriptors, and their limit. Both are 0 on systems without /proc. */
export function openFiles(): OpenFiles {
  try {
    const limit = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
    return { used: readdirSync('/proc/self/fd').length, limit: Number(limit ?? 0) }
  } catch (error) {
    // An error with a `code` comes from the operating system. Any other is a bug.
    if (isError(error) && 'code' in error) return { used: 0, limit: 0 }
    throw error
  }
}
