import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import type { Logger } from 'synod/internal/core'
import { createDirectory, lockDirectory, nativeChecksum, ReadOnlyDisk } from 'synod/internal/runtime'
import { storedIdentity, syncDirectory } from 'synod/internal/runtime'
import { CommandError, messageOf } from '../../base/exit.ts'
import { parseRevisionBump } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { forgetForcedStart } from '../../member/force-new-cluster.ts'

/** An operator creates this file to force a new cluster. Unlike a flag, it applies to only one pod, and only once. */
const forceRequestFile = 'force-new-cluster'

/**
 * The data directory on a pod's volume, which `synod kubernetes start` inspects and prepares before it starts the
 * member. Every failure is a `CommandError`.
 */
export class Volume {
  readonly directory: string

  constructor(directory: string) {
    this.directory = resolve(directory)
  }

  /**
   * Says whose data the directory holds:
   *
   * - The IDs of the cluster and of the member (`self`), if that member has taken part in the cluster.
   * - `forced`, if `--force-new-cluster` was interrupted. The member finishes that when it starts.
   * - Undefined, if there is no data, or only that of a member that has never taken part.
   */
  async owner(): Promise<{ readonly cluster: string; readonly self: string } | 'forced' | undefined> {
    return this.withCommandErrors(async () => {
      if (!existsSync(this.directory)) return undefined
      const names = readdirSync(this.directory)
      // `--force-new-cluster` keeps this marker file in the directory while it works.
      if (names.includes('new-cluster')) return 'forced'

      const identity = await storedIdentity({ disk: new ReadOnlyDisk(this.directory), checksum: nativeChecksum })
      if (identity !== undefined) return identity.isUsed ? identity : undefined

      // There is no identity file. That is fine unless the directory has a log or a snapshot.
      if (!names.some((name) => /^(journal|snapshot)-/.test(name))) return undefined
      throw new Error("it has data but no identity file. If the other pods have a quorum, delete this pod's volume")
    })
  }

  /** The cluster that the directory belongs to, even if its member has never taken part. */
  async cluster(): Promise<string | undefined> {
    return this.withCommandErrors(async () => {
      if (!existsSync(this.directory)) return undefined
      const identity = await storedIdentity({ disk: new ReadOnlyDisk(this.directory), checksum: nativeChecksum })
      return identity?.cluster
    })
  }

  /** Whether the member has learned that it was removed from its cluster, which it records in a marker file. */
  isRemoved(): boolean {
    return existsSync(join(this.directory, 'removed'))
  }

  /**
   * The IDs of the clusters that this one has replaced through `--force-new-cluster`. Each such start leaves an entry
   * named `old-cluster-ID` in the directory.
   */
  async forcedFrom(): Promise<string[]> {
    return this.withCommandErrors(async () =>
      readdirSync(this.directory).flatMap((name) => /^old-cluster-(\w+)$/.exec(name)?.[1] ?? []),
    )
  }

  /** Makes room for a new member. The directory is renamed, not deleted: it may be all that is left of its cluster. */
  async setAside(log: Logger): Promise<void> {
    return this.withCommandErrors(async () => {
      if (!existsSync(this.directory)) return
      // Hidden files, such as the volume's ID, are not worth keeping.
      const hasOnlyHiddenFiles = readdirSync(this.directory).every((name) => name.startsWith('.'))
      if (hasOnlyHiddenFiles) {
        rmSync(this.directory, { recursive: true })
        return
      }

      const aside = `${this.directory}.replaced-${new Date().toISOString().replaceAll(/[-:]/g, '')}`
      await this.moveTo(aside)
      log.warn(`this pod's cluster was replaced. Its data is kept in ${aside}; delete that when you no longer need it`)
    })
  }

  /** Whether the operator has asked for a new cluster with this directory's data. */
  hasForceRequest(): boolean {
    return existsSync(join(this.directory, forceRequestFile))
  }

  /** Reads the operator's request file, which is empty, or holds the amount to add to the revision. */
  async forceSettings(): Promise<Pick<StartOptions, 'forceNewCluster' | 'bumpRevision'>> {
    const file = join(this.directory, forceRequestFile)
    const text = await this.withCommandErrors(async () => readFileSync(file, 'utf8').trim())
    try {
      if (text === '') return { forceNewCluster: true }
      return { forceNewCluster: true, bumpRevision: parseRevisionBump(text) }
    } catch (error) {
      throw new CommandError(`${file} must be empty or hold a revision bump. ${messageOf(error)}`)
    }
  }

  async clearForceRequest(): Promise<void> {
    return this.withCommandErrors(async () => {
      // A member refuses to force a new cluster twice, in case the flag was left in its configuration by mistake. A
      // request file cannot be left over like that, because it is deleted here. So make the member forget any earlier
      // forced start.
      forgetForcedStart(this.directory)
      rmSync(join(this.directory, forceRequestFile))
      syncDirectory(this.directory)
    })
  }

  /**
   * A random ID that is stored in the directory, so a different ID shows that the data was lost. Created on first use.
   */
  async id(): Promise<string> {
    return this.withCommandErrors(async () => {
      const file = join(this.directory, '.volume-id')
      if (!existsSync(file)) {
        createDirectory(this.directory)
        // Write under another name and rename, so that a crash cannot leave a partial ID.
        writeFileSync(`${file}-aside`, randomUUID(), { mode: 0o600, flush: true })
        renameSync(`${file}-aside`, file)
        syncDirectory(this.directory)
      }
      return readFileSync(file, 'utf8')
    })
  }

  /**
   * Deletes the directory if it belongs to a member, which the file `identity` shows. It is renamed first, so that a
   * crash during the deletion cannot leave a data directory with half of its files.
   */
  async discardMember(): Promise<void> {
    return this.withCommandErrors(async () => {
      const aside = `${this.directory}.discarded`
      // An earlier deletion may have been interrupted.
      rmSync(aside, { recursive: true, force: true })

      if (!existsSync(join(this.directory, 'identity'))) return
      await this.moveTo(aside)
      rmSync(aside, { recursive: true })
    })
  }

  /** Renames the directory. Taking its lock ensures that no member is running in it. */
  private async moveTo(newPath: string): Promise<void> {
    const lock = await lockDirectory(this.directory)
    try {
      renameSync(this.directory, newPath)
    } finally {
      lock.release()
    }
    syncDirectory(dirname(newPath))
  }

  /** Runs an operation on the volume's files, and turns its failure into a `CommandError`. */
  async withCommandErrors<Result>(use: () => Promise<Result>): Promise<Result> {
    return use().catch((error: unknown) => {
      throw new CommandError(`--data-dir ${this.directory}: ${messageOf(error)}`)
    })
  }
}
