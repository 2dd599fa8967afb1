// In an earlier release, a program had to wrap a member's ports (its clock, disk and network) to limit the size of a
// snapshot that the member fetches from a peer. The member now applies that limit itself. The wrapper remains because
// such programs still import it.

import type { Disk, DiskError, Ports } from '../../../core/index.ts'
import { fetchingFile } from '../../../member/snapshots/snapshot-fetcher.ts'

/**
 * Wraps ports so that a faulty peer cannot fill the disk with an endless snapshot. Bytes beyond `bytesMax` are dropped,
 * so the file is incomplete and the member asks another peer.
 *
 * @deprecated Every member with a Byzantine engine has such a limit. Set it with the option `snapshots.fetchBytesMax`.
 */
export function withFetchLimit(ports: Ports, bytesMax: number): Ports {
  const { clock, links, checksum, log } = ports
  return {
    clock,
    links,
    checksum,
    log,
    disk: limitedDisk(ports.disk, bytesMax),
    endOfTurn: () => ports.endOfTurn(),
    random: () => ports.random(),
    halt: (reason) => ports.halt(reason),
  }
}

/** Forwards every call to `disk`, except for writes that would make the fetched snapshot larger than `bytesMax`. */
function limitedDisk(disk: Disk, bytesMax: number): Disk {
  return {
    list: (done) => disk.list(done),
    size: (name, done) => disk.size(name, done),
    read: (name, offset, length, done) => disk.read(name, offset, length, done),
    allocate: (name, size, done) => disk.allocate(name, size, done),
    write: (name, offset, bytes): DiskError | undefined => {
      // `fetchingFile` is the file that receives the snapshot. A dropped write returns undefined, which means success.
      const exceedsLimit = name === fetchingFile && offset + bytes.length > bytesMax
      return exceedsLimit ? undefined : disk.write(name, offset, bytes)
    },
    sync: (name, done) => disk.sync(name, done),
    rename: (from, to, done) => disk.rename(from, to, done),
    remove: (name, done) => disk.remove(name, done),
    syncDirectory: (done) => disk.syncDirectory(done),
  }
}
