import { join } from 'node:path'
import { isInstance } from 'synod/internal/core'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import { bucketNames } from './etcd-rows.ts'
import { SnapshotUnusable, withReadErrors } from './snapshot-unusable.ts'

// Reads what etcd's bbolt database says about etcd itself: its members, its alarms, and how far it has applied its log.

export interface EtcdMember {
  readonly name: string
  readonly peerUrls: readonly string[]
}

/** Reads the members from etcd's data directory, where etcd may be running. Throws `SnapshotUnusable` if it cannot. */
export function readEtcdMembers(directory: string): EtcdMember[] {
  const database = join(directory, 'member/snap/db')
  const bookkeeping = withReadErrors(database, () => readBookkeeping(database))
  const members = bookkeeping.members.map(memberIn)
  if (members.length > 0 && members.every((member) => member !== undefined)) return members
  throw new SnapshotUnusable(`${database} does not have the name and peer URLs of every member`)
}

/**
 * Parses a row of the bucket `members`. Returns undefined if it is incomplete: a member has no name until it starts.
 */
function memberIn(row: Uint8Array): EtcdMember | undefined {
  try {
    const { name, peerURLs }: Record<string, unknown> = Object(JSON.parse(Buffer.from(row).toString()))

    const isComplete = typeof name === 'string' && name !== '' && Array.isArray(peerURLs)
    return isComplete ? { name, peerUrls: peerURLs.map(String) } : undefined
  } catch (error) {
    if (isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

/** What etcd's database says about etcd itself, besides the clients' data. */
interface Bookkeeping {
  /** The index of the last log entry that the database records as applied. */
  readonly applied: number
  /** Whether an alarm is active, such as the one for a full database. etcd may reject writes then. */
  readonly hasAlarm: boolean
  /** A JSON object for each member. */
  readonly members: readonly Uint8Array[]
}

export function readBookkeeping(database: string): Bookkeeping {
  const file = new BboltFile(database)
  try {
    const metaRows = [...file.rows(bucketNames.meta)]
    const index = metaRows.find(({ key }) => Buffer.from(key).toString() === 'consistent_index')?.value
    return {
      // The index is a big-endian u64. Without one, the whole log counts as not applied.
      applied: index?.length === 8 ? Number(Buffer.from(index).readBigUInt64BE()) : 0,
      hasAlarm: [...file.rows('alarm')].length > 0,
      members: [...file.rows('members')].map(({ value }) => value),
    }
  } finally {
    file.close()
  }
}
