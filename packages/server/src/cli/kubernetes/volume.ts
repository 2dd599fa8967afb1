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
   * Returns the IDs of the cluster and the member whose data this is. Returns undefined if there is no data, or if the
   * member has never taken part in a cluster. `forced` means that `--force-new-cluster` was interrupted, and the member
   * finishes it when it starts.
   */
  async owner(): Promise<{ readonly cluster: string; readonly self: string } | 'forced' | undefined> {
    return this.explaining(async () => {
      if (!existsSync(this.directory)) return undefined
      const names = readdirSync(this.directory)
      if (names.includes('new-cluster')) return 'forced'

      const stored = await storedIdentity({ disk: new ReadOnlyDisk(this.directory), checksum: nativeChecksum })
      if (stored !== undefined) return stored.isUsed ? stored : undefined

      if (!names.some((name) => /^(journal|snapshot)-/.test(name))) return undefined
      throw new Error("it has data but no identity file. If the other pods have a quorum, delete this pod's volume")
    })
  }

  /** The cluster that the directory belongs to, even if its member has never taken part. */
  async cluster(): Promise<string | undefined> {
    return this.explaining(async () => {
      if (!existsSync(this.directory)) return undefined
      const stored = await storedIdentity({ disk: new ReadOnlyDisk(this.directory), checksum: nativeChecksum })
      return stored?.cluster
    })
  }

  /** Whether the member has learned that it was removed from its cluster. */
  isRemoved(): boolean {
    return existsSync(join(this.directory, 'removed'))
  }

  /** The IDs of the earlier clusters whose data `--force-new-cluster` has turned into this member's cluster. */
  async forcedFrom(): Promise<string[]> {
    return this.explaining(async () =>
      readdirSync(this.directory).flatMap((name) => /^old-cluster-(\w+)$/.exec(name)?.[1] ?? []),
    )
  }

  /** Renames the directory, whose data may be all that is left of a replaced cluster. */
  async setAside(log: Logger): Promise<void> {
    return this.explaining(async () => {
      if (!existsSync(this.directory)) return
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
    const text = await this.explaining(async () => readFileSync(file, 'utf8').trim())
    try {
      if (text === '') return { forceNewCluster: true }
      return { forceNewCluster: true, bumpRevision: parseRevisionBump(text) }
    } catch (error) {
      throw new CommandError(`${file} must be empty or hold a revision bump. ${messageOf(error)}`)
    }
  }

  async clearForceRequest(): Promise<void> {
    return this.explaining(async () => {
      // A member remembers a forced start, so that a flag left in its configuration does not force another cluster. A
      // request file is deleted after each use and cannot be left over, so that protection must not block it.
      forgetForcedStart(this.directory)
      rmSync(join(this.directory, forceRequestFile))
      syncDirectory(this.directory)
    })
  }

  /** A random ID that is lost together with the directory. It is created on first use. */
  async id(): Promise<string> {
    return this.explaining(async () => {
      const file = join(this.directory, '.volume-id')
      if (!existsSync(file)) {
        createDirectory(this.directory)
        writeFileSync(`${file}-aside`, randomUUID(), { mode: 0o600, flush: true })
        renameSync(`${file}-aside`, file)
        syncDirectory(this.directory)
      }
      return readFileSync(file, 'utf8')
    })
  }

  /** Deletes the directory if a member has formatted it. The rename keeps a crash from leaving half of its files. */
  async discardMember(): Promise<void> {
    return this.explaining(async () => {
      const aside = `${this.directory}.discarded`
      rmSync(aside, { recursive: true, force: true })

      if (!existsSync(join(this.directory, 'identity'))) return
      await this.moveTo(aside)
      rmSync(aside, { recursive: true })
    })
  }

  private async moveTo(aside: string): Promise<void> {
    const lock = await lockDirectory(this.directory)
    try {
      renameSync(this.directory, aside)
    } finally {
      lock.release()
    }
    syncDirectory(dirname(aside))
  }

  /** Runs an operation on the volume's files, and turns its failure into a `CommandError`. */
  async explaining<Result>(use: () => Promise<Result>): Promise<Result> {
    return use().catch((error: unknown) => {
      throw new CommandError(`--data-dir ${this.directory}: ${messageOf(error)}`)
    })
  }
}
