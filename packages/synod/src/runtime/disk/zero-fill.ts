import fs from 'node:fs'
import type { DiskError } from '../../core/index.ts'
import { diskError } from './disk-error.ts'

/** The file is filled in slices of this size. All the writes of one slice are in flight at the same time. */
const sliceBytes = 1024 * 1024
/**
 * Each write has at most this many zeros, which is few on purpose. Linux caches a file in units ("folios") as large as
 * the write that created them. With large units, every later write and sync of a few bytes would process a whole unit,
 * and would be charged for it in `/proc/PID/io`.
 */
const zeros = new Uint8Array(16 * 1024)
/**
 * The file is synced whenever this many bytes were written. One long sync at the end would delay other files' syncs.
 */
const bytesPerSync = 8 * sliceBytes

/**
 * Writes a file of `size` zeros and syncs it, for `NodeDisk.allocate`. Calls `done` with its descriptor or an error.
 *
 * The zeros are really written, instead of making a sparse file or using `fallocate`. A later write then finds its
 * blocks allocated and initialized, so its sync has no metadata to write.
 *
 * On failure, the partial file is left for the caller to remove. On success, the file stays open for reading and
 * writing, because the process might have no descriptor left to open it again later.
 */
export function fillWithZeros(path: string, size: number, done: (outcome: number | DiskError) => void): void {
  fs.open(path, 'w+', 0o600, (failure, descriptor) => {
    if (failure) {
      done(diskError(failure, 'create', path))
      return
    }

    fill(descriptor, size, (error) => {
      if (error) fs.close(descriptor, () => done(diskError(error, 'zero-fill', path)))
      else done(descriptor)
    })
  })
}

/** Writes one slice after the other, with a sync after every `bytesPerSync` bytes and at the end. */
function fill(descriptor: number, size: number, done: (error: Error | null) => void): void {
  let offset = 0
  let syncedUpTo = 0

  // Runs at the start and after each slice.
  const nextStep = (): void => {
    if (offset >= size) {
      fs.fsync(descriptor, done)
    } else if (offset - syncedUpTo < bytesPerSync) {
      writeSlice()
    } else {
      syncedUpTo = offset
      fs.fdatasync(descriptor, (error) => (error ? done(error) : writeSlice()))
    }
  }

  // Starts all writes of one slice, and continues when the last one has ended.
  const writeSlice = (): void => {
    const end = Math.min(size, offset + sliceBytes)
    let inFlight = 0
    let failure: Error | null = null
    const onWriteEnded = (error: Error | null): void => {
      failure ??= error
      inFlight--
      if (inFlight > 0) return

      if (failure) done(failure)
      else nextStep()
    }

    for (; offset < end; offset += zeros.length) {
      inFlight++
      writeZeros(descriptor, offset, Math.min(end, offset + zeros.length), onWriteEnded)
    }
  }

  nextStep()
}

/** Writes zeros to the range `[from, to)` of the file. */
function writeZeros(descriptor: number, from: number, to: number, done: (error: Error | null) => void): void {
  fs.write(descriptor, zeros, 0, to - from, from, (error, written) => {
    if (error || from + written === to) {
      done(error)
    } else if (written === 0) {
      done(new Error('the file accepts no more bytes'))
    } else {
      // Only a part was written. If the cause is an error, such as a full disk, the write of the rest reports it.
      writeZeros(descriptor, from + written, to, done)
    }
  })
}
