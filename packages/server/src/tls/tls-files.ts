import { assert } from 'synod/internal/core'
import { tlsFileLimit } from './certificates/reading.ts'
import { readBytesAsync } from '../base/input.ts'
import type { NamedFile, TlsSettings } from '../config/tls/tls-settings.ts'
import type { ReadFile } from './parse-files.ts'

/** The TLS files of one port. `Credentials` expects the key first, when it checks the key's file permissions. */
export function filesOf({ key, certificate, authority, revocations }: TlsSettings): NamedFile[] {
  return [key, certificate, authority, revocations].filter((file) => file !== undefined)
}

/**
 * Reads a port's TLS files without blocking, one at a time, so that a mount that hangs occupies only one thread.
 * Returns a function that gives a file's contents from memory, or throws the error with which reading it failed.
 */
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
