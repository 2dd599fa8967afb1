import { type Disk, type DiskError, doublingBounds, Histogram } from '../../core/index.ts'

/** Measurements of the operations on a member's files, since its start. The journal is its write-ahead log. */
export interface DiskCounters {
  /** How long each sync of the journal took, in seconds. */
  readonly journalSync: Histogram
  /** How long each write to the journal took, in seconds. A write only copies the bytes to the page cache. */
  readonly journalWrite: Histogram
  /** The total size of those writes. */
  readonly journalBytes: number
  /** How long each sync of another file took, in seconds: a snapshot, or a small file of the member. */
  readonly otherSync: Histogram
}

/** From an eighth of a millisecond to eight seconds: etcd's buckets, and three smaller ones for faster disks. */
export const durationBounds: readonly number[] = doublingBounds(0.000_125, 17)

/** Wraps a member's disk, and measures its writes and syncs for the metrics. All other operations are passed on. */
export class MeteredDisk implements Disk, DiskCounters {
  readonly journalSync: Histogram = new Histogram(durationBounds)
  readonly journalWrite: Histogram = new Histogram(durationBounds)
  readonly otherSync: Histogram = new Histogram(durationBounds)
  journalBytes = 0
  private readonly disk: Disk
  private readonly beforeJournalWrite: () => void

  /** `beforeJournalWrite` is called before each write to the journal. Its time does not count as part of the write. */
  constructor(disk: Disk, beforeJournalWrite: () => void = () => undefined) {
    this.disk = disk
    this.beforeJournalWrite = beforeJournalWrite
  }

  write(name: string, offset: number, bytes: Uint8Array): DiskError | undefined {
    if (!isJournal(name)) return this.disk.write(name, offset, bytes)

    this.beforeJournalWrite()
    const began = performance.now()
    const error = this.disk.write(name, offset, bytes)
    this.journalWrite.record((performance.now() - began) / 1000)
    this.journalBytes += bytes.length
    return error
  }

  sync(name: string, done: (error: DiskError | undefined) => void): void {
    const histogram = isJournal(name) ? this.journalSync : this.otherSync
    const began = performance.now()
    this.disk.sync(name, (error) => {
      histogram.record((performance.now() - began) / 1000)
      done(error)
    })
  }

  list(done: (outcome: readonly string[] | DiskError) => void): void {
    this.disk.list(done)
  }

  size(name: string, done: (outcome: number | DiskError) => void): void {
    this.disk.size(name, done)
  }

  read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    this.disk.read(name, offset, length, done)
  }

  allocate(name: string, size: number, done: (error: DiskError | undefined) => void): void {
    this.disk.allocate(name, size, done)
  }

  rename(from: string, to: string, done: (error: DiskError | undefined) => void): void {
    this.disk.rename(from, to, done)
  }

  remove(name: string, done: (error: DiskError | undefined) => void): void {
    this.disk.remove(name, done)
  }

  syncDirectory(done: (error: DiskError | undefined) => void): void {
    this.disk.syncDirectory(done)
  }
}

function isJournal(name: string): boolean {
  return name.startsWith('journal-')
}
