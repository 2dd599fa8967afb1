import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf, type Logger } from '../../core/index.ts'
import { backupIndexOf, type ReplicatedMachine } from '../../machine/index.ts'
import type { DirectoryMemory } from '../archive/stores/file-store.ts'

/**
 * The file `archive-url` in the data directory. It tells a new `archive.url`, whose directory is rightly empty, from
 * the usual one without its volume. It needs no sync: a member that lacks it assumes that the URL has not changed.
 */
export class ArchiveRecord implements DirectoryMemory {
  private readonly file: string
  private readonly log: Logger
  private url = ''
  private isUrlNew = false
  private machine: Pick<ReplicatedMachine, 'state'> | undefined

  constructor(dataDirectory: string, log: Logger) {
    this.file = join(dataDirectory, 'archive-url')
    this.log = log
  }

  /** Call it before the store is used. */
  open(url: string, machine: Pick<ReplicatedMachine, 'state'>): void {
    const recorded = existsSync(this.file) ? readFileSync(this.file, 'utf8') : ''
    this.url = url
    this.machine = machine
    this.isUrlNew = recorded !== '' && recorded !== url

    if (recorded === '') this.write()
  }

  /** Whether the URL has changed, and this member has not yet found the new archive in use. */
  get awaitsUse(): boolean {
    return this.isUrlNew
  }

  wasUsed(): boolean {
    // A restored cluster has the lineage of its backup, which may be in another archive.
    const lineage = this.machine?.state.archiveLineage
    return !this.isUrlNew && lineage !== undefined && backupIndexOf(lineage) === undefined
  }

  noteUse(): void {
    if (this.isUrlNew) this.write()
    this.isUrlNew = false
  }

  private write(): void {
    try {
      writeFileSync(this.file, this.url, { mode: 0o600 })
    } catch (error) {
      this.log.warn(`cannot write ${this.file}: will retry at the next start`, { error: messageOf(error) })
    }
  }
}
