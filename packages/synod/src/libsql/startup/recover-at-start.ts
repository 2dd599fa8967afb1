/**
 * After a crash, a member reads its whole database, which can take many minutes. A storage opens synchronously, so this
 * does the reading beforehand, with pauses in which the process answers its probes and signals.
 *
 * @module
 */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import type { StartWaits } from '../../runtime/start-waits.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import { hasPageFiles, undoLogPath } from '../../sqlite/files/page-files.ts'
import { prepareQuickStart } from '../pages/state/recovery.ts'
import { openingFailure } from '../storage/storage.ts'

/** A start that takes longer than this logs its progress, and then does so at the second interval. */
const reportMs = { first: 2000, later: 10_000 }

/** The directory must be locked. */
export async function recoverAtStart(directory: string, { log, signal }: StartWaits): Promise<void> {
  const path = resolve(directory, databaseName)
  if (!hasPageFiles(path)) return

  // The undo log is read twice: for the check, and to restore its pages.
  const totalBytes = sizeOf(path) + 2 * sizeOf(undoLogPath(path))
  let readBytes = 0
  let reportAt = performance.now() + reportMs.first

  try {
    for (const bytes of prepareQuickStart(path)) {
      readBytes += bytes
      if (performance.now() >= reportAt) {
        log.info('recovering the database', { readMiB: inMebibytes(readBytes), totalMiB: inMebibytes(totalBytes) })
        reportAt = performance.now() + reportMs.later
      }

      await nextTick()
      if (signal?.aborted === true) break
    }
  } catch (error) {
    throw openingFailure(error, directory)
  }
  signal?.throwIfAborted()
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

function inMebibytes(bytes: number): number {
  return Math.round(bytes / 2 ** 20)
}
