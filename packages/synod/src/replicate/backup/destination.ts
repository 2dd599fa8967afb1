/**
 * Decides whether a new backup may replace the file at its path. Scripts write every backup to the same path, so an
 * earlier backup of the same history is replaced. Any other file may be the only copy of its data.
 *
 * @module
 */
import type { Stats } from 'node:fs'
import { lstat } from 'node:fs/promises'
import { messageOf } from '../../core/index.ts'
import type { Head } from '../../machine/index.ts'

/** Reads and verifies a backup, and returns its head. */
type ReadHead = (file: string) => Promise<Head>

/** The path of a new backup. */
export class Destination {
  private readonly file: string
  private readonly readHead: ReadHead
  /** The backup that was last found at the path. It may be large, so it is read again only if it has changed. */
  private known: { readonly stats: Stats; readonly head: Head } | undefined

  constructor(file: string, readHead: ReadHead) {
    this.file = file
    this.readHead = readHead
  }

  /** Returns the head of the backup at the path, or undefined if there is nothing to lose. Throws for any other file. */
  async existingBackup(): Promise<Head | undefined> {
    const stats = await this.stats()
    if (stats === undefined) return undefined
    if (!stats.isFile()) throw this.refusal(stats.isDirectory() ? 'a directory' : 'a link or a special file')
    // A script may have reserved the name with `mktemp`.
    if (stats.size === 0) return undefined
    if (this.known !== undefined && isUnchanged(this.known.stats, stats)) return this.known.head

    const head = await this.readHead(this.file).catch((cause: unknown) => {
      throw this.refusal(`a file that cannot be read as a backup (${messageOf(cause)})`, cause)
    })
    this.known = { stats, head }

    // The file may have changed while it was read.
    return this.existingBackup()
  }

  /** Throws unless a backup with this head may take the path now. The head is undefined if a later release wrote it. */
  async checkReplaceableBy(head: Head | undefined): Promise<void> {
    const existing = await this.existingBackup()
    if (existing === undefined) return

    if (head === undefined)
      throw this.refusal('a backup that only a later release of Synod can compare with the new one')
    if (!isSameHistory(existing, head))
      throw this.refusal('a backup of another cluster, or one from before a restore or a recovery')
    if (existing.commands > head.commands)
      throw this.refusal(`a later backup, with ${existing.commands} commands instead of ${head.commands}`)
  }

  /** Returns undefined if the path is unused. */
  private async stats(): Promise<Stats | undefined> {
    return lstat(this.file).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === 'ENOENT') return undefined
      throw new Error(`cannot write the backup ${this.file}: ${cause.message}`, { cause })
    })
  }

  private refusal(existing: string, cause?: unknown): Error {
    const advice = 'Move it away, or choose another path'
    return new Error(`cannot write the backup ${this.file}: it would replace ${existing}. ${advice}`, { cause })
  }
}

/** The founding differs between clusters. A restored cluster inherits it, but begins a lineage of its own. */
function isSameHistory(one: Head, other: Head): boolean {
  return one.founding?.lineage === other.founding?.lineage && one.lineage === other.lineage
}

function isUnchanged(before: Stats, now: Stats): boolean {
  return before.ino === now.ino && before.size === now.size && before.mtimeMs === now.mtimeMs
}
