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
import type { Accepted, Ballot, Durable, Message, Placed, Proposal, Repair } from './messages.ts'
import { isLarge } from './promises.ts'

// messages.ts describes each message and record, and the meaning of its fields. This file only fixes their encoding.

// These tags are part of the wire and disk formats, so they are never reused. They start after Raft's tags, so that a
// member running the wrong engine rejects a message instead of misreading it.
const messageTags = {
  canvass: 33,
  support: 34,
  prepare: 35,
  promise: 36,
  accept: 37,
  accepted: 38,
  refused: 39,
  handOver: 40,
  learn: 41,
  chosen: 42,
  installSnapshot: 43,
  askPromise: 44,
  tellPromise: 45,
} as const
const recordTags = { hard: 33, accepted: 34, snapshot: 35, checkpoint: 36, repairing: 37, repaired: 38 } as const

/**
 * A lower bound on the encoded size of each kind of list item, in bytes. `readList` uses it to reject a list that
 * claims more items than the input can hold.
 *
 * A slot number is a `u53`, which takes 8 bytes. A ballot takes at least 12, and a value (a log entry) at least 9:
 *
 * - `proposal` is a slot and a value.
 * - `accepted` is a ballot and a value.
 * - `placed` is a slot, a ballot and a value. That makes 29, so its bound is lower than it could be.
 */
const bytesMin = { slot: 8, proposal: 17, accepted: 21, placed: 25 } as const

/**
 * Encodes and decodes Multi-Paxos messages and journal records. Each is a tag byte followed by its fields, and every
 * record begins with the promise and the decided slot. Decoding throws `Malformed` for invalid input.
 */
export const multiPaxosCodec: Codec<Message, Durable> = {
  protocol: 'multi-paxos',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  urgency: (message) => (isBulk(message) ? 'bulk' : 'urgent'),
  attachment: (message) => (message.type === 'installSnapshot' ? message.snapshot : undefined),
}

/** Whether the message may be large, so that heartbeats and other urgent messages should overtake it. */
function isBulk(message: Message): boolean {
  if (message.type === 'promise') return isLarge(message)
  return (message.type === 'accept' && message.proposals.length > 0) || message.type === 'chosen'
}

function writeMessage(message: Message, out: Writer): void {
  out.u8(messageTags[message.type])
  switch (message.type) {
    case 'canvass':
      out.u53(message.round)
      out.u53(message.decided)
      break
    case 'support':
      out.u53(message.round)
      out.flag(message.granted)
      writeBallot(message.promised, out)
      out.u53(message.decided)
      break
    case 'prepare':
      writeBallot(message.ballot, out)
      out.u53(message.from)
      out.flag(message.transfer)
      break
    case 'promise':
      writeBallot(message.ballot, out)
      out.u53(message.from)
      writeOptional(message.through, (through) => out.u53(through), out)
      out.u53(message.decided)
      writeList(message.accepted, writePlaced, out)
      break
    case 'accept':
      writeBallot(message.ballot, out)
      out.u53(message.decided)
      out.u53(message.stable)
      out.u53(message.round)
      writeList(message.proposals, writeProposal, out)
      break
    case 'accepted':
      writeBallot(message.ballot, out)
      out.u53(message.decided)
      out.u53(message.round)
      writeList(message.slots, (slot) => out.u53(slot), out)
      break
    case 'learn':
      out.u53(message.from)
      break
    case 'chosen':
      out.u53(message.first)
      out.u53(message.decided)
      writeList(message.values, writeAccepted, out)
      break
    case 'refused':
      writeBallot(message.promised, out)
      break
    case 'handOver':
      writeBallot(message.ballot, out)
      break
    case 'installSnapshot':
      writeSnapshotId(message.snapshot, out)
      break
    case 'tellPromise':
      writeBallot(message.promised, out)
      out.u53(message.lastIndex)
      writePlacedMembers(message.memberships, out)
      break
    case 'askPromise':
      break
  }
}

/** Reads a message. JavaScript evaluates properties in the order written, which must match `writeMessage`. */
function readMessage(input: Reader): Message {
  const tag = input.u8()
  switch (tag) {
    case messageTags.canvass:
      return { type: 'canvass', round: input.u53(), decided: input.u53() }
    case messageTags.support:
      return {
        type: 'support',
        round: input.u53(),
        granted: input.flag(),
        promised: readBallot(input),
        decided: input.u53(),
      }
    case messageTags.prepare:
      return { type: 'prepare', ballot: readBallot(input), from: input.u53(), transfer: input.flag() }
    case messageTags.promise:
      return {
        type: 'promise',
        ballot: readBallot(input),
        from: input.u53(),
        through: readOptional(input, () => input.u53()),
        decided: input.u53(),
        accepted: readList(input, bytesMin.placed, readPlaced),
      }
    case messageTags.accept:
      return {
        type: 'accept',
        ballot: readBallot(input),
        decided: input.u53(),
        stable: input.u53(),
        round: input.u53(),
        proposals: readList(input, bytesMin.proposal, readProposal),
      }
    case messageTags.accepted:
      return {
        type: 'accepted',
        ballot: readBallot(input),
        decided: input.u53(),
        round: input.u53(),
        slots: readList(input, bytesMin.slot, () => input.u53()),
      }
    case messageTags.refused:
      return { type: 'refused', promised: readBallot(input) }
    case messageTags.handOver:
      return { type: 'handOver', ballot: readBallot(input) }
    case messageTags.learn:
      return { type: 'learn', from: input.u53() }
    case messageTags.chosen:
      return {
        type: 'chosen',
        first: input.u53(),
        decided: input.u53(),
        values: readList(input, bytesMin.accepted, readAccepted),
      }
    case messageTags.installSnapshot:
      return { type: 'installSnapshot', snapshot: readSnapshotId(input) }
    case messageTags.askPromise:
      return { type: 'askPromise' }
    case messageTags.tellPromise:
      return {
        type: 'tellPromise',
        promised: readBallot(input),
        lastIndex: input.u53(),
        memberships: readPlacedMembers(input),
      }
    default:
      throw new Malformed(`unknown Multi-Paxos message type ${tag}`)
  }
}

/** Every record begins with the member's "hard state": its promise and its decided slot. A `hard` record ends there. */
function writeRecord(record: Durable, out: Writer): void {
  out.u8(recordTags[record.type])
  writeBallot(record.promised, out)
  out.u53(record.decided)

  switch (record.type) {
    case 'hard':
      break
    case 'accepted':
      writeList(record.accepted, writePlaced, out)
      break
    case 'snapshot':
      writeSnapshotId(record.snapshot, out)
      out.u53(record.through)
      break
    case 'checkpoint':
      out.u53(record.last)
      writeOptional(record.snapshot, writeSnapshotId, out)
      writePlacedMemberships(record.memberships, out)
      writeOptional(record.repair, writeRepair, out)
      break
    case 'repairing':
      writeRepair(record.repair, out)
      break
    case 'repaired':
      out.u32(record.digest)
      break
  }
}

function readRecord(input: Reader): Durable {
  const tag = input.u8()
  const hardState = { promised: readBallot(input), decided: input.u53() }

  switch (tag) {
    case recordTags.hard:
      return { type: 'hard', ...hardState }
    case recordTags.accepted:
      return { type: 'accepted', ...hardState, accepted: readList(input, bytesMin.placed, readPlaced) }
    case recordTags.snapshot: {
      const snapshot = readSnapshotId(input)
      return { type: 'snapshot', ...hardState, snapshot, through: input.u53() }
    }
    case recordTags.checkpoint: {
      const last = input.u53()
      const snapshot = readOptional(input, readSnapshotId)
      const memberships = readPlacedMemberships(input)
      const repair = readOptional(input, readRepair)
      return { type: 'checkpoint', ...hardState, last, snapshot, memberships, repair }
    }
    case recordTags.repairing:
      return { type: 'repairing', ...hardState, repair: readRepair(input) }
    case recordTags.repaired:
      return { type: 'repaired', ...hardState, digest: input.u32() }
    default:
      throw new Malformed(`unknown Multi-Paxos record type ${tag}`)
  }
}

// The parts that several messages and records share.

function writeBallot({ round, id }: Ballot, out: Writer): void {
  out.u53(round)
  out.text(id)
}

function readBallot(input: Reader): Ballot {
  return { round: input.u53(), id: input.text() }
}

function writeAccepted({ ballot, value }: Accepted, out: Writer): void {
  writeBallot(ballot, out)
  writeLogEntry(value, out)
}

function readAccepted(input: Reader): Accepted {
  return { ballot: readBallot(input), value: readLogEntry(input) }
}

function writePlaced(placed: Placed, out: Writer): void {
  out.u53(placed.slot)
  writeAccepted(placed, out)
}

function readPlaced(input: Reader): Placed {
  return { slot: input.u53(), ...readAccepted(input) }
}

function writeProposal({ slot, value }: Proposal, out: Writer): void {
  out.u53(slot)
  writeLogEntry(value, out)
}

function readProposal(input: Reader): Proposal {
  return { slot: input.u53(), value: readLogEntry(input) }
}

function writeRepair({ through, known, round, awaiting, told, members }: Repair, out: Writer): void {
  out.u53(through)
  out.flag(known)
  writeOptional(round, (value) => out.u53(value), out)
  out.nodes(awaiting)
  out.nodes(told)
  writePlacedMembers(members, out)
}

function readRepair(input: Reader): Repair {
  return {
    through: input.u53(),
    known: input.flag(),
    round: readOptional(input, () => input.u53()),
    awaiting: input.nodes(),
    told: input.nodes(),
    members: readPlacedMembers(input),
  }
}
