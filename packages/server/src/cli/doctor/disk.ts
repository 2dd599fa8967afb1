// The checks of `synod doctor` for the disk of a data directory: sync latency and free space.

import { closeSync, fdatasyncSync, fsyncSync, openSync, statfsSync, unlinkSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { ok, problem, warning } from './finding.ts'
import type { Finding } from './finding.ts'

/** The size of each write in the measurement of syncs. */
const recordBytes = 256
// The measurement ends after this many writes or after this time, whichever comes first.
const recordsMax = 250
const measureMsMax = 2000

/** etcd's FAQ and metrics guide recommend that 99 % of syncs take less than this. */
const recommendedP99Ms = 10
/** Space for the journal (the write-ahead log): two of its files, plus the part that is kept after a snapshot. */
const journalBytes = 512 * 1024 * 1024
/** With less free space than this, the disk counts as full. */
const freeBytesMin = 128 * 1024 * 1024

/** The duration of syncs on one disk, in milliseconds. */
export interface SyncTimes {
  readonly p50: number
  readonly p99: number
  readonly count: number
}

/**
 * Measures sync latency the way the journal writes: 256 bytes at a time, sequentially, into preallocated space, each
 * followed by fdatasync. Removes its file afterwards.
 */
export function measureSyncs(directory: string): SyncTimes {
  const path = join(directory, `.doctor-${process.pid}`)
  const descriptor = openSync(path, 'wx', 0o600)
  const times: number[] = []
  try {
    // Allocate the whole file first, so that the timed writes do not change its size.
    writeSync(descriptor, new Uint8Array(recordBytes * recordsMax))
    fsyncSync(descriptor)

    const record = new Uint8Array(recordBytes).fill(1)
    const deadline = performance.now() + measureMsMax
    for (let i = 0; i < recordsMax && performance.now() < deadline; i++) {
      const began = performance.now()
      writeSync(descriptor, record, 0, recordBytes, i * recordBytes)
      fdatasyncSync(descriptor)
      times.push(performance.now() - began)
    }
  } finally {
    closeSync(descriptor)
    unlinkSync(path)
  }

  times.sort((a, b) => a - b)
  const percentile = (share: number): number => times[Math.floor((times.length - 1) * share)] ?? 0
  return { p50: percentile(0.5), p99: percentile(0.99), count: times.length }
}

export function checkSyncs(directory: string, heartbeatInterval: number): Finding {
  try {
    return syncFinding(measureSyncs(directory), heartbeatInterval)
  } catch (error) {
    const found = `${directory} cannot be written: ${messageOf(error)}`
    return problem('disk sync', found, "run this as the member's user, or give that user access to the directory")
  }
}

export function syncFinding({ p50, p99, count }: SyncTimes, heartbeatInterval: number): Finding {
  const found = `syncing 256 bytes takes ${p50.toFixed(2)} ms (p50), ${p99.toFixed(2)} ms (p99), over ${count} syncs`
  const diskAdvice = 'use a dedicated local SSD with power-loss protection'
  if (p99 > heartbeatInterval) {
    const consequence = `longer than a heartbeat (${heartbeatInterval} ms), which will cause leader changes`
    return problem(
      'disk sync',
      `${found}; ${consequence}`,
      `${diskAdvice}, or raise --heartbeat-interval and --election-timeout`,
    )
  }
  if (p99 > recommendedP99Ms)
    return warning('disk sync', `${found}; p99 should be below ${recommendedP99Ms} ms`, diskAdvice)
  return ok('disk sync', found)
}

export function checkSpace(directory: string, usedBytes: number, quotaBytes: number): Finding {
  const { bavail, bsize } = statfsSync(directory)
  return spaceFinding(bavail * bsize, usedBytes, quotaBytes)
}

/**
 * Judges the free space. The quota is the most data that a member stores, and a snapshot can be that large. While a new
 * snapshot is written, the earlier snapshot files are still there, and they can be twice that large. So a member may
 * need three times its quota, plus the journal.
 */
export function spaceFinding(freeBytes: number, usedBytes: number, quotaBytes: number): Finding {
  const needed = 3 * quotaBytes + journalBytes
  const found = `${size(freeBytes)} free, ${size(usedBytes)} used by this member`
  if (freeBytes < freeBytesMin) {
    return problem('disk space', found, 'free some space: writes are rejected while the disk is full')
  }
  if (freeBytes + usedBytes < needed) {
    const reason = `the quota of ${size(quotaBytes)} may need up to ${size(needed)}`
    return warning('disk space', `${found}; ${reason}`, 'enlarge the disk, or lower --quota-backend-bytes')
  }
  return ok('disk space', found)
}
