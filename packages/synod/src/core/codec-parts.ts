import { Malformed, type Reader, type Writer } from './codec.ts'
import type { Command, Index, Membership, NodeId, SnapshotId, Term } from './contract.ts'
import { readMembership, writeMembership } from './membership.ts'

// Encodings that the messages and journal records of several protocols share. A change here changes all those formats.
// `u8`, `u32` and `u53` are unsigned integers of that many bits. They take 1, 4 and 8 bytes.

type Write<T> = (value: T, out: Writer) => void
type Read<T> = (input: Reader) => T

/** Writes a flag that says whether there is a value, and then the value if there is one. */
export function writeOptional<T>(value: T | undefined, write: Write<T>, out: Writer): void {
  out.flag(value !== undefined)
  if (value !== undefined) write(value, out)
}

export function readOptional<T>(input: Reader, read: Read<T>): T | undefined {
  return input.flag() ? read(input) : undefined
}

/** Writes the number of items, and then the items. */
export function writeList<T>(items: readonly T[], write: Write<T>, out: Writer): void {
  out.u32(items.length)
  for (const item of items) write(item, out)
}

/**
 * Reads what `writeList` wrote. `least` is the minimum size of one item in bytes. It is used to reject a count that is
 * too large for the remaining input, before any item is read.
 */
export function readList<T>(input: Reader, least: number, read: Read<T>): T[] {
  const count = input.count(least)
  const items: T[] = []
  for (let i = 0; i < count; i++) items.push(read(input))
  return items
}

/** An entry of Raft's log, or a value of Multi-Paxos. It holds a command, a membership, or nothing (a no-op). */
interface LogEntry {
  readonly term: Term
  readonly command?: Command
  readonly membership?: Membership
}

/** The byte that says what an entry holds. */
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

/**
 * Memberships, each with its place in the log: the index of the entry that holds it. A protocol stores such a list in a
 * checkpoint, the journal record that summarizes its state. The list is never empty.
 */
type PlacedMemberships = readonly { readonly index: Index; readonly membership: Membership }[]

export function writePlacedMemberships(list: PlacedMemberships, out: Writer): void {
  const writeItem: Write<PlacedMemberships[number]> = ({ index, membership }) => {
    out.u53(index)
    writeMembership(membership, out)
  }
  writeList(list, writeItem, out)
}

export function readPlacedMemberships(input: Reader): PlacedMemberships {
  // 8 bytes for the index, and 25 for an empty membership: the counts of its six lists, and one flag.
  const itemBytesMin = 33
  const list = readList(input, itemBytesMin, () => ({ index: input.u53(), membership: readMembership(input) }))
  if (list.length === 0) throw new Malformed('a checkpoint has no membership')
  return list
}

/** Like `PlacedMemberships`, but with only the IDs of the members. This list may be empty. */
type PlacedMembers = readonly { readonly index: Index; readonly members: readonly NodeId[] }[]

export function writePlacedMembers(list: PlacedMembers, out: Writer): void {
  const writeItem: Write<PlacedMembers[number]> = ({ index, members }) => {
    out.u53(index)
    out.nodes(members)
  }
  writeList(list, writeItem, out)
}

export function readPlacedMembers(input: Reader): PlacedMembers {
  // 8 bytes for the index, and 4 for the count of an empty list of IDs.
  const itemBytesMin = 12
  return readList(input, itemBytesMin, () => ({ index: input.u53(), members: input.nodes() }))
}
