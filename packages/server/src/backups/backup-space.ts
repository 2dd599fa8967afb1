import { readdir, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import type { Logger } from 'synod/internal/core'
import type { Store } from 'synod/internal/store'
import { size } from '../base/size.ts'
import type { BackupDirectory } from './backup-directory.ts'

/** The disk space that is reserved for the journal. On a small disk, half of the disk is reserved instead. */
const journalBytes = 512 * 1024 * 1024

/** The member's own data: its data directory, and a function that returns its current store. */
interface StoredData {
  readonly directory: string
  store(): Pick<Store, 'sizeBytes' | 'revision'>
}

interface SizedFile {
  readonly path: string
  readonly bytes: number
}

interface Disk {
  readonly device: number
  readonly freeBytes: number
  readonly totalBytes: number
}

/**
 * Keeps backups from taking the disk space that the member needs, by deleting the oldest ones early.
 *
 * The member has an "allowance", which is the size that its data directory may reach. The part of the allowance that it
 * does not use yet must stay free. The allowance follows the store's current size and not its quota, because many disks
 * are smaller than a full store would need.
 *
 * For example, a store of 100 MiB has an allowance of 3 × 100 + 512 = 812 MiB. If its data directory takes 300 MiB,
 * then 512 MiB must stay free. A new backup of 100 MiB on the same disk needs 612 MiB of free space.
 */
export class BackupSpace {
  private readonly backups: BackupDirectory
  private readonly data: StoredData
  private readonly log: Logger

  constructor(backups: BackupDirectory, data: StoredData, log: Logger) {
    this.backups = backups
    this.data = data
    this.log = log
  }

  /** Makes room for a new backup of this size. If that is impossible, it deletes nothing and rejects. */
  async reserve(bytes: number): Promise<void> {
    const disk = await this.diskOf(this.backups.path)
    const dataDisk = await this.diskOf(this.data.directory)
    // The member's needs matter only if its data competes for the same free space.
    const memberBytes = sharesSpace(disk, dataDisk) ? await this.bytesToKeepFree(dataDisk) : 0
    const missing = bytes + memberBytes - disk.freeBytes
    if (missing <= 0) return

    const files = await this.expendable()
    if (bytesOf(files) >= missing) return this.delete(files, missing)

    const reserveNote = memberBytes === 0 ? '' : `, and ${size(memberBytes)} must stay free for the member's data`
    throw new Error(
      `${this.backups.path} has ${size(disk.freeBytes)} free, but the backup needs ${size(bytes)}${reserveNote}: enlarge the disk, or move --backup-dir to another`,
    )
  }

  /** Deletes old backups if they share a disk with the member's data, and the store has grown to need their space. */
  async releaseForMember(): Promise<void> {
    // This runs several times a second. If even the whole allowance is free, there is no need to measure the directory.
    const dataDisk = await this.diskOf(this.data.directory)
    if (dataDisk.freeBytes >= this.allowanceOn(dataDisk)) return

    const missing = (await this.bytesToKeepFree(dataDisk)) - dataDisk.freeBytes
    if (missing <= 0 || !sharesSpace(await this.diskOf(this.backups.path), dataDisk)) return

    const files = await this.expendable()
    // Delete only if that frees at least half of what is missing. Otherwise something else has filled the disk, and the
    // backups would be lost in vain.
    if (bytesOf(files) >= missing / 2) await this.delete(files, missing)
  }

  /** The disk that holds a path. Some network file systems report no size, and count as unlimited. */
  async diskOf(path: string): Promise<Disk> {
    const { bavail, blocks, bsize } = await statfs(path)
    const { dev: device } = await stat(path)
    return { device, freeBytes: blocks === 0 ? Infinity : bavail * bsize, totalBytes: blocks * bsize }
  }

  /** The size that the data directory may reach: three times the store for its snapshots, plus room for the journal. */
  private allowanceOn({ totalBytes }: Disk): number {
    return 3 * this.data.store().sizeBytes + Math.min(journalBytes, totalBytes / 2)
  }

  /**
   * The space that must stay free for the member: the part of its allowance that it does not use yet, but at least a
   * third of the allowance, for its next snapshot.
   */
  private async bytesToKeepFree(disk: Disk): Promise<number> {
    const { directory } = this.data
    const files = await withSizes(directory, await readdir(directory))
    const used = bytesOf(files)
    return Math.max(this.allowanceOn(disk) - used, this.allowanceOn(disk) / 3)
  }

  /**
   * The backups that may be deleted early, oldest first. The newest is always kept. All are kept if the newest has a
   * higher revision than the store, because the cluster may then have lost data.
   */
  private async expendable(): Promise<SizedFile[]> {
    const [newest, ...older] = await this.backups.listSuccessful()
    if (newest === undefined || newest.revision > this.data.store().revision) return []
    return withSizes(this.backups.path, older.map(({ name }) => name).toReversed())
  }

  /** Deletes files from the start of the list until `missing` bytes have been freed. */
  private async delete(files: readonly SizedFile[], missing: number): Promise<void> {
    let freed = 0
    for (const { path, bytes } of files) {
      if (freed >= missing) return
      await rm(path, { force: true })
      freed += bytes
      this.log.warn(`deleted backup ${path} early to free disk space: enlarge the disk, or lower --backup-keep`)
    }
  }
}

/**
 * Whether two disks draw on the same free space. Btrfs subvolumes and ZFS datasets are separate devices in one pool, so
 * disks that report nearly the same free space count as shared too.
 */
function sharesSpace(first: Disk, second: Disk): boolean {
  return first.device === second.device || Math.abs(first.freeBytes - second.freeBytes) < 1024 * 1024
}

function bytesOf(files: readonly SizedFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0)
}

/**
 * Looks up the sizes of files, and leaves out those that have been deleted meanwhile. It examines one file at a time,
 * so as not to occupy the thread pool on which the journal's writes run too.
 */
async function withSizes(directory: string, names: readonly string[]): Promise<SizedFile[]> {
  const files: SizedFile[] = []
  for (const path of names.map((name) => join(directory, name))) {
    try {
      files.push({ path, bytes: (await stat(path)).size })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
  return files
}
