import { Malformed, type Reader, type Writer } from './codec.ts'
import type { Command, Index, Membership, NodeId, SnapshotId, Term } from './contract.ts'
import { readMembership, writeMembership } from './membership.ts'

// Encodings that several formats share. A change here changes all of them.

type Write<T> = (value: T, out: Writer) => void
type Read<T> = (input: Reader) => T

/** A flag, then the value if there is one. */
export function writeOptional<T>(value: T | undefined, write: Write<T>, out: Writer): void {
  out.flag(value !== undefined)
  if (value !== undefined) write(value, out)
}

export function readOptional<T>(input: Reader, read: Read<T>): T | undefined {
  return input.flag() ? read(input) : undefined
}

/** A `u32` count, then the items. */
export function writeList<T>(items: readonly T[], write: Write<T>, out: Writer): void {
  out.u32(items.length)
  for (const item of items) write(item, out)
}

/** `least` is the minimum size of an item in bytes. A count that the input cannot hold is rejected at once. */
export function readList<T>(input: Reader, least: number, read: Read<T>): T[] {
  const items: T[] = []
  for (let left = input.count(least); left > 0; left--) items.push(read(input))
  return items
}

/** An entry of Raft's log, or a value of Multi-Paxos. */
interface LogEntry {
  readonly term: Term
  readonly command?: Command
  readonly membership?: Membership
}

/** What an entry holds. `nothing` is a no-op. */
const entryKinds = { nothing: 0, command: 1, membership: 2 } as const

export function writeLogEntry({ term, command, membership }: LogEntry, out: Writer): void {
  out.u53(term)
  if (command !== undefined) {
    out.u8(entryKinds.command)
    out.command(command)
  } else if (membership !== undefined) {
    out.u8(entryKinds.membership)
    writeMembership(membership, out)
  } else {
    out.u8(entryKinds.nothing)
  }
}

export function readLogEntry(input: Reader): LogEntry {
  const term = input.u53()
  const kind = input.u8()
  switch (kind) {
    case entryKinds.nothing:
      return { term }
    case entryKinds.command:
      return { term, command: input.command() }
    case entryKinds.membership:
      return { term, membership: readMembership(input) }
    default:
      throw new Malformed(`a log entry of unknown kind ${kind}`)
  }
}

export function writeSnapshotId({ index, term, membership }: SnapshotId, out: Writer): void {
  out.u53(index)
  out.u53(term)
  writeMembership(membership, out)
}

export function readSnapshotId(input: Reader): SnapshotId {
  return { index: input.u53(), term: input.u53(), membership: readMembership(input) }
}

/** The memberships in a checkpoint, with the indexes of their log entries. There is at least one. */
type PlacedMemberships = readonly { readonly index: Index; readonly membership: Membership }[]

export function writePlacedMemberships(list: PlacedMemberships, out: Writer): void {
  const writeItem: Write<PlacedMemberships[number]> = ({ index, membership }) => {
    out.u53(index)
    writeMembership(membership, out)
  }
  writeList(list, writeItem, out)
}

export function readPlacedMemberships(input: Reader): PlacedMemberships {
  // An index and an empty membership.
  const itemBytesMin = 33
  const list = readList(input, itemBytesMin, () => ({ index: input.u53(), membership: readMembership(input) }))
  if (list.length === 0) throw new Malformed('a checkpoint has no membership')
  return list
}

/** The ids of the members from each of these log indexes on. */
type PlacedMembers = readonly { readonly index: Index; readonly members: readonly NodeId[] }[]

export function writePlacedMembers(list: PlacedMembers, out: Writer): void {
  const writeItem: Write<PlacedMembers[number]> = ({ index, members }) => {
    out.u53(index)
    out.nodes(members)
  }
  writeList(list, writeItem, out)
}

export function readPlacedMembers(input: Reader): PlacedMembers {
  // An index and the count of an empty list.
  const itemBytesMin = 12
  return readList(input, itemBytesMin, () => ({ index: input.u53(), members: input.nodes() }))
}
