/**
 * Holds Synod's own records at the two times when no database can: before the cluster has chosen its version, and
 * while conversion/ applies the switch to pages in an old log.
 *
 * @module
 */
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { StorageProgress } from '../../machine/index.ts'
import { syncDirectory } from '../../runtime/index.ts'
import { damaged } from '../../sqlite/node-sqlite.ts'

export interface StoredProgress extends StorageProgress {
  /** Whether the database file has the data for these records, and is being converted. */
  readonly isSwitching: boolean
}

function pathOf(databasePath: string): string {
  return `${databasePath}-progress`
}

export function writeProgress(databasePath: string, { index, records, isSwitching }: StoredProgress): void {
  const path = pathOf(databasePath)
  const text = JSON.stringify({ index, records: [...records], isSwitching })

  writeFileSync(`${path}-aside`, text, { mode: 0o600, flush: true })
  renameSync(`${path}-aside`, path)
  syncDirectory(dirname(path))
}

export function readProgress(databasePath: string): StoredProgress | undefined {
  const path = pathOf(databasePath)
  if (!existsSync(path)) return undefined

  const text = readFileSync(path, 'utf8')
  try {
    const { index, records, isSwitching } = JSON.parse(text) as StoredProgress
    return { index, records: new Map(records), isSwitching }
  } catch (cause) {
    throw damaged(`${path} cannot be read`, cause)
  }
}

export function removeProgress(databasePath: string): void {
  rmSync(pathOf(databasePath), { force: true })
}
