import { statSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { assert } from 'synod/internal/core'
import { tlsFileLimit } from '../certificates/reading.ts'
import { messageOf } from '../config/exit.ts'
import { isOpenToAll } from '../config/file-modes.ts'
import { readBytesAsync } from '../config/input.ts'
import type { NamedFile, TlsSettings } from '../config/tls-settings.ts'
import type { ReadFile } from './material.ts'

// The asynchronous functions take one file at a time, so that a mount that hangs occupies only one thread.

/** What the file system says about the files of one port. */
export interface FileStates {
  /** Their inodes, sizes, and modification and change times. */
  readonly fingerprint: string
  readonly isKeyOpenToAll: boolean
}

/** The key comes first. */
function filesOf({ key, certificate, authority, revocations }: TlsSettings): NamedFile[] {
  return [key, certificate, authority, revocations].filter((file) => file !== undefined)
}

/** A file that cannot be examined is represented by its error message. Reading it will report the error. */
function statesOf(found: readonly (Stats | string)[]): FileStates {
  const [key] = found
  const prints = found.map((one) => (typeof one === 'string' ? one : [one.ino, one.size, one.mtimeMs, one.ctimeMs]))
  return { fingerprint: prints.join(' '), isKeyOpenToAll: typeof key === 'object' && isOpenToAll(key) }
}

export function examineFilesSync(settings: TlsSettings): FileStates {
  const examine = ({ path }: NamedFile): Stats | string => {
    try {
      return statSync(path)
    } catch (error) {
      return messageOf(error)
    }
  }
  return statesOf(filesOf(settings).map(examine))
}

export async function examineFiles(settings: TlsSettings): Promise<FileStates> {
  const found: (Stats | string)[] = []
  for (const { path } of filesOf(settings)) found.push(await stat(path).catch(messageOf))
  return statesOf(found)
}

/** Reads all files. The result returns a file's contents, or throws the error with which reading it failed. */
export async function readFiles(settings: TlsSettings): Promise<ReadFile> {
  const results = new Map<string, PromiseSettledResult<Buffer>>()
  for (const { flag, path } of filesOf(settings)) {
    const [result] = await Promise.allSettled([readBytesAsync(path, `${flag} ${path}`, tlsFileLimit)])
    results.set(path, result)
  }

  return ({ path }) => {
    const result = results.get(path)
    assert(result !== undefined, 'every file of the settings was read')
    if (result.status === 'rejected') throw result.reason
    return result.value
  }
}
