import fs from 'node:fs'
import type { DiskError } from '../../core/index.ts'
import { diskError } from './disk-error.ts'

/** The file is filled in slices of this size. All the writes of one slice are in flight at the same time. */
const sliceBytes = 1024 * 1024
/**
 * The source of each write, which is small on purpose. Linux caches a file in units ("folios") as large as the write
 * that creates them. Each later write and sync of a few bytes would process a whole large folio, and be charged for it
 * in `/proc/PID/io`.
 */
const zeros = new Uint8Array(16 * 1024)
/**
 * The file is synced after each this many bytes. One long sync at the end would delay the journal's syncs meanwhile.
 */
const bytesPerSync = 8 * sliceBytes

/**
 * Writes a file of `size` zeros and syncs it, for `NodeDisk.allocate`. Calls `done` with its descriptor or an error.
 *
 * Real zeros, and not a sparse file or `fallocate`: a later write then finds its blocks allocated and initialised, and
 * its sync has no metadata to write.
 *
 * On failure the file is left as it is. On success it stays open for reading and writing: if the descriptor were
 * closed, there might be none left later.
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

function fill(descriptor: number, size: number, done: (error: Error | null) => void): void {
  let at = 0
  let synced = 0

  // Runs after each slice: finishes, writes the next slice, or syncs first.
  const step = (): void => {
    if (at >= size) {
      fs.fsync(descriptor, done)
    } else if (at - synced < bytesPerSync) {
      writeSlice()
    } else {
      synced = at
      fs.fdatasync(descriptor, (error) => (error ? done(error) : writeSlice()))
    }
  }

  // Starts all writes of one slice, and continues when the last one has ended.
  const writeSlice = (): void => {
    const end = Math.min(size, at + sliceBytes)
    let inFlight = 0
    let failure: Error | null = null
    const written = (error: Error | null): void => {
      failure ??= error
      inFlight--
      if (inFlight > 0) return

      if (failure) done(failure)
      else step()
    }

    for (; at < end; at += zeros.length) {
      inFlight++
      writeZeros(descriptor, at, Math.min(end, at + zeros.length), written)
    }
  }

  step()
}

function writeZeros(descriptor: number, from: number, to: number, done: (error: Error | null) => void): void {
  fs.write(descriptor, zeros, 0, to - from, from, (error, written) => {
    if (error || from + written === to) done(error)
    else if (written === 0) done(new Error('the file accepts no more bytes'))
    // A short write is continued: the next one fails with the reason, if there is one.
    else writeZeros(descriptor, from + written, to, done)
  })
}
