import { readdirSync } from 'node:fs'
import { WireError } from 'synod/internal/wire'
import { decode } from '../proto/codec.ts'
import type { Decoded } from '../proto/message-types.ts'
import { checkedRecords, recordTypes } from './etcd-wal-records.ts'

// Reads etcd's write-ahead log (WAL), to import the writes that its database lacks. The log consists of files named
// SEQUENCE-FIRSTINDEX.wal. Each is a series of records, which hold log entries or Raft's state.

/** The type of a log entry that holds a request, and not a membership change. */
const normalEntry = 0

export interface LogPosition {
  readonly term: number
  readonly index: number
}

export interface WalTail {
  /** The requests that the database has not applied, in order, whether or not they are known to be committed. */
  readonly requests: readonly Uint8Array[]
  /** The last entry. Of two members, the one with the higher term, and then index, has the newer log. */
  readonly last: LogPosition
}

export function walFiles(directory: string): string[] {
  return readdirSync(directory)
    .filter((name) => /^[\da-f]{16}-[\da-f]{16}\.wal$/.test(name))
    .toSorted()
}

/**
 * Reads the log entries after the index `applied`. Throws `WireError` if any of them is damaged or missing. Each
 * request is passed through `keep`, so that a caller can save memory by replacing those that it does not need.
 */
export function readWal(
  directory: string,
  applied: number,
  keep = (request: Uint8Array): Uint8Array => request,
): WalTail {
  // Start at the file that contains the index `applied`. Earlier files hold only entries that are already applied.
  // If every file begins later, read them all. The check for a gap below then shows whether anything is missing.
  const names = walFiles(directory)
  const first = names.findLastIndex((name) => firstIndexOf(name) <= applied)

  const entries: Decoded<'raftpb.Entry'>[] = []
  let last: LogPosition = { term: 0, index: 0 }
  let committed = 0
  for (const { type, data } of checkedRecords(directory, names.slice(Math.max(0, first)))) {
    if (type === recordTypes.state) committed = decode('raftpb.HardState', data).commit
    if (type !== recordTypes.entry) continue

    const entry = decode('raftpb.Entry', data)
    last = { term: entry.term, index: entry.index }
    // A new leader's entry replaces the one with the same index, and all after it.
    while ((entries.at(-1)?.index ?? -1) >= entry.index) entries.pop()
    if (entry.index > applied) entries.push({ ...entry, data: keep(entry.data) })
  }

  // The entries must follow `applied` without a gap, up to the commit index. There is a gap if the member crashed while
  // it installed a snapshot: its database is then older than the log's beginning.
  const gapAt = entries.findIndex(({ index }, i) => index !== applied + 1 + i)
  const consecutive = gapAt >= 0 ? gapAt : entries.length
  if (gapAt >= 0 || committed > applied + entries.length)
    throw new WireError(`entry ${applied + 1 + consecutive} is missing`)

  return { requests: entries.flatMap(({ type, data }) => (type === normalEntry ? [data] : [])), last }
}

/** The index of a file's first entry, which is the second half of its name, in hexadecimal. */
function firstIndexOf(fileName: string): number {
  return Number.parseInt(fileName.slice('0000000000000000-'.length), 16)
}
