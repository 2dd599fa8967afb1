import {
  Malformed,
  readList,
  readLogEntry,
  readOptional,
  readPlacedMembers,
  readPlacedMemberships,
  readSnapshotId,
  writeList,
  writeLogEntry,
  writeOptional,
  writePlacedMembers,
  writePlacedMemberships,
  writeSnapshotId,
  type Codec,
  type Reader,
  type Writer,
} from '../../core/index.ts'
import type { Durable, HardState, Message, Position, Rejection, Repair } from './messages.ts'

// The binary format of Raft's messages and journal records, whose fields messages.ts describes. `u8` and `u53` are
// unsigned integers of that many bits.

// These tags are part of the wire and disk formats, so a number must never be reused for something else.
const messageTags = {
  requestVote: 1,
  vote: 2,
  appendEntries: 3,
  appended: 4,
  timeoutNow: 5,
  installSnapshot: 6,
  askTerm: 7,
  tellTerm: 8,
} as const
const recordTags = {
  hardState: 1,
  entries: 2,
  snapshot: 3,
  checkpoint: 4,
  repairing: 5,
  repaired: 6,
  // Not a type of its own: a `hardState` record that also has a commit index.
  committed: 7,
} as const

/** A log entry has at least an 8-byte term and a kind byte. `readList` uses this to reject an impossible count. */
const entryBytesMin = 9

/**
 * Encodes and decodes Raft messages and journal records. Each is a tag byte followed by its fields, and every record
 * begins with the term and vote. Decoding throws `Malformed` for invalid input.
 */
export const raftCodec: Codec<Message, Durable> = {
  protocol: 'raft',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  // Appends with entries are bulk messages, which votes and heartbeats may overtake.
  urgency: (message) => (message.type === 'appendEntries' && message.entries.length > 0 ? 'bulk' : 'urgent'),
  // The host must transfer this snapshot before it delivers the message.
  attachment: (message) => (message.type === 'installSnapshot' ? message.snapshot : undefined),
}

function writeMessage(message: Message, out: Writer): void {
  out.u8(messageTags[message.type])
  switch (message.type) {
    case 'requestVote':
      out.u53(message.term)
      out.u53(message.lastLogIndex)
      out.u53(message.lastLogTerm)
      out.flag(message.preVote)
      out.flag(message.transfer)
      break
    case 'vote':
      out.u53(message.term)
      out.flag(message.granted)
      out.flag(message.preVote)
      break
    case 'appendEntries':
      out.u53(message.term)
      out.u53(message.prevLogIndex)
      out.u53(message.prevLogTerm)
      out.u53(message.leaderCommit)
      out.u53(message.round)
      writeList(message.entries, writeLogEntry, out)
      break
    case 'appended':
      out.u53(message.term)
      out.u53(message.matchIndex)
      out.u53(message.round)
      writeOptional(message.rejection, writeRejection, out)
      break
    case 'installSnapshot':
      out.u53(message.term)
      out.u53(message.round)
      writeSnapshotId(message.snapshot, out)
      break
    case 'timeoutNow':
      out.u53(message.term)
      break
    case 'tellTerm':
      out.u53(message.term)
      out.u53(message.lastIndex)
      writePlacedMembers(message.memberships, out)
      break
    case 'askTerm':
      break
  }
}

/** Each object literal reads its fields as it is evaluated, so they must stay in the order of `writeMessage`. */
function readMessage(input: Reader): Message {
  const tag = input.u8()
  switch (tag) {
    case messageTags.requestVote:
      return {
        type: 'requestVote',
        term: input.u53(),
        lastLogIndex: input.u53(),
        lastLogTerm: input.u53(),
        preVote: input.flag(),
        transfer: input.flag(),
      }
    case messageTags.vote:
      return { type: 'vote', term: input.u53(), granted: input.flag(), preVote: input.flag() }
    case messageTags.appendEntries:
      return {
        type: 'appendEntries',
        term: input.u53(),
        prevLogIndex: input.u53(),
        prevLogTerm: input.u53(),
        leaderCommit: input.u53(),
        round: input.u53(),
        entries: readList(input, entryBytesMin, readLogEntry),
      }
    case messageTags.appended:
      return {
        type: 'appended',
        term: input.u53(),
        matchIndex: input.u53(),
        round: input.u53(),
        rejection: readOptional(input, readRejection),
      }
    case messageTags.installSnapshot:
      return { type: 'installSnapshot', term: input.u53(), round: input.u53(), snapshot: readSnapshotId(input) }
    case messageTags.timeoutNow:
      return { type: 'timeoutNow', term: input.u53() }
    case messageTags.askTerm:
      return { type: 'askTerm' }
    case messageTags.tellTerm:
      return { type: 'tellTerm', term: input.u53(), lastIndex: input.u53(), memberships: readPlacedMembers(input) }
    default:
      throw new Malformed(`unknown Raft message type ${tag}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  const hasCommitIndex = record.type === 'hardState' && record.committed !== undefined
  out.u8(hasCommitIndex ? recordTags.committed : recordTags[record.type])
  out.u53(record.currentTerm)
  writeOptional(record.votedFor, (id) => out.text(id), out)
  out.flag(record.repairing === true)

  switch (record.type) {
    case 'hardState':
      if (record.committed !== undefined) writePosition(record.committed, out)
      break
    case 'entries':
      out.u53(record.prevIndex)
      out.u53(record.prevTerm)
      writeList(record.entries, writeLogEntry, out)
      break
    case 'snapshot':
      writeSnapshotId(record.snapshot, out)
      writePosition(record.through, out)
      break
    case 'checkpoint':
      writePosition(record.last, out)
      writeOptional(record.snapshot, writeSnapshotId, out)
      writePlacedMemberships(record.memberships, out)
      writeOptional(record.repair, writeRepair, out)
      break
    case 'repairing':
      writeRepair(record.repair, out)
      break
    case 'repaired':
      writePosition(record.last, out)
      writeOptional(record.snapshot, writeSnapshotId, out)
      break
  }
}

function readRecord(input: Reader): Durable {
  const tag = input.u8()
  const currentTerm = input.u53()
  const votedFor = readOptional(input, () => input.text())
  const repairing = input.flag()
  // In a record, `repairing` is either true or absent.
  const hardState: HardState = repairing ? { currentTerm, votedFor, repairing } : { currentTerm, votedFor }

  switch (tag) {
    case recordTags.hardState:
      return { type: 'hardState', ...hardState }
    case recordTags.committed:
      return { type: 'hardState', ...hardState, committed: readPosition(input) }
    case recordTags.entries: {
      const prevIndex = input.u53()
      const prevTerm = input.u53()
      const entries = readList(input, entryBytesMin, readLogEntry)
      return { type: 'entries', ...hardState, prevIndex, prevTerm, entries }
    }
    case recordTags.snapshot:
      return { type: 'snapshot', ...hardState, snapshot: readSnapshotId(input), through: readPosition(input) }
    case recordTags.checkpoint: {
      const last = readPosition(input)
      const snapshot = readOptional(input, readSnapshotId)
      const memberships = readPlacedMemberships(input)
      return { type: 'checkpoint', ...hardState, last, snapshot, memberships, repair: readOptional(input, readRepair) }
    }
    case recordTags.repairing:
      return { type: 'repairing', ...hardState, repair: readRepair(input) }
    case recordTags.repaired:
      return {
        type: 'repaired',
        ...hardState,
        last: readPosition(input),
        snapshot: readOptional(input, readSnapshotId),
      }
    default:
      throw new Malformed(`unknown Raft record type ${tag}`)
  }
}

function writePosition({ index, term }: Position, out: Writer): void {
  out.u53(index)
  out.u53(term)
}

function readPosition(input: Reader): Position {
  return { index: input.u53(), term: input.u53() }
}

function writeRejection({ prevLogIndex, conflictTerm, conflictIndex }: Rejection, out: Writer): void {
  out.u53(prevLogIndex)
  writeOptional(conflictTerm, (term) => out.u53(term), out)
  out.u53(conflictIndex)
}

function readRejection(input: Reader): Rejection {
  const prevLogIndex = input.u53()
  const conflictTerm = readOptional(input, () => input.u53())
  return { prevLogIndex, conflictTerm, conflictIndex: input.u53() }
}

function writeRepair(repair: Repair, out: Writer): void {
  out.u53(repair.through)
  out.flag(repair.bounded)
  out.flag(repair.hardState)
  writeOptional(repair.term, (term) => out.u53(term), out)
  out.flag(repair.noted)
  out.nodes(repair.awaiting)
  out.nodes(repair.told)
  writePlacedMembers(repair.known, out)
  out.u53(repair.committed)
}

function readRepair(input: Reader): Repair {
  return {
    through: input.u53(),
    bounded: input.flag(),
    hardState: input.flag(),
    term: readOptional(input, () => input.u53()),
    noted: input.flag(),
    awaiting: input.nodes(),
    told: input.nodes(),
    known: readPlacedMembers(input),
    committed: input.u53(),
  }
}
