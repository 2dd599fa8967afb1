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

// These tags are part of the wire and disk formats, so they are never reused. They start after Raft's tags, so that a
// member running the wrong engine rejects a message instead of misreading it.
const messages = {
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
const records = { hard: 33, accepted: 34, snapshot: 35, checkpoint: 36, repairing: 37, repaired: 38 } as const

/** Encodes and decodes Multi-Paxos messages and journal records. Decoding throws `Malformed` for invalid input. */
export const multiPaxosCodec: Codec<Message, Durable> = {
  protocol: 'multi-paxos',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  urgency: (message) => (isBulk(message) ? 'bulk' : 'urgent'),
  attachment: (message) => (message.type === 'installSnapshot' ? message.snapshot : undefined),
}

function isBulk(message: Message): boolean {
  if (message.type === 'promise') return isLarge(message)
  return (message.type === 'accept' && message.proposals.length > 0) || message.type === 'chosen'
}

function writeMessage(message: Message, out: Writer): void {
  out.u8(messages[message.type])
  switch (message.type) {
    case 'canvass':
      out.u53(message.round)
      return out.u53(message.decided)
    case 'support':
      out.u53(message.round)
      out.flag(message.granted)
      writeBallot(message.promised, out)
      return out.u53(message.decided)
    case 'prepare':
      writeBallot(message.ballot, out)
      out.u53(message.from)
      return out.flag(message.transfer)
    case 'promise':
      writeBallot(message.ballot, out)
      out.u53(message.from)
      writeOptional(message.through, (through) => out.u53(through), out)
      out.u53(message.decided)
      return writeList(message.accepted, writePlaced, out)
    case 'accept':
      writeBallot(message.ballot, out)
      out.u53(message.decided)
      out.u53(message.stable)
      out.u53(message.round)
      return writeList(message.proposals, writeProposal, out)
    case 'accepted':
      writeBallot(message.ballot, out)
      out.u53(message.decided)
      out.u53(message.round)
      return writeList(message.slots, (slot) => out.u53(slot), out)
    case 'learn':
      return out.u53(message.from)
    case 'chosen':
      out.u53(message.first)
      out.u53(message.decided)
      return writeList(message.values, writeAccepted, out)
    case 'refused':
      return writeBallot(message.promised, out)
    case 'handOver':
      return writeBallot(message.ballot, out)
    case 'installSnapshot':
      return writeSnapshotId(message.snapshot, out)
    case 'tellPromise':
      writeBallot(message.promised, out)
      out.u53(message.lastIndex)
      return writePlacedMembers(message.memberships, out)
    case 'askPromise':
      return undefined
  }
}

function readMessage(input: Reader): Message {
  const tag = input.u8()
  switch (tag) {
    case messages.canvass:
      return { type: 'canvass', round: input.u53(), decided: input.u53() }
    case messages.support: {
      const [round, granted] = [input.u53(), input.flag()]
      return { type: 'support', round, granted, promised: readBallot(input), decided: input.u53() }
    }
    case messages.prepare:
      return { type: 'prepare', ballot: readBallot(input), from: input.u53(), transfer: input.flag() }
    case messages.promise: {
      const [ballot, from] = [readBallot(input), input.u53()]
      const [through, decided] = [readOptional(input, () => input.u53()), input.u53()]
      return { type: 'promise', ballot, from, through, decided, accepted: readList(input, 25, readPlaced) }
    }
    case messages.accept: {
      const [ballot, decided, stable, round] = [readBallot(input), input.u53(), input.u53(), input.u53()]
      return { type: 'accept', ballot, decided, stable, round, proposals: readList(input, 17, readProposal) }
    }
    case messages.accepted: {
      const [ballot, decided, round] = [readBallot(input), input.u53(), input.u53()]
      return { type: 'accepted', ballot, decided, round, slots: readList(input, 8, () => input.u53()) }
    }
    case messages.refused:
      return { type: 'refused', promised: readBallot(input) }
    case messages.handOver:
      return { type: 'handOver', ballot: readBallot(input) }
    case messages.learn:
      return { type: 'learn', from: input.u53() }
    case messages.chosen:
      return { type: 'chosen', first: input.u53(), decided: input.u53(), values: readList(input, 21, readAccepted) }
    case messages.installSnapshot:
      return { type: 'installSnapshot', snapshot: readSnapshotId(input) }
    case messages.askPromise:
      return { type: 'askPromise' }
    case messages.tellPromise: {
      const [promised, lastIndex] = [readBallot(input), input.u53()]
      return { type: 'tellPromise', promised, lastIndex, memberships: readPlacedMembers(input) }
    }
    default:
      throw new Malformed(`unknown Multi-Paxos message type ${tag}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(records[record.type])
  writeBallot(record.promised, out)
  out.u53(record.decided)
  switch (record.type) {
    case 'hard':
      return undefined
    case 'accepted':
      return writeList(record.accepted, writePlaced, out)
    case 'snapshot':
      writeSnapshotId(record.snapshot, out)
      return out.u53(record.through)
    case 'checkpoint':
      out.u53(record.last)
      writeOptional(record.snapshot, writeSnapshotId, out)
      writePlacedMemberships(record.memberships, out)
      return writeOptional(record.repair, writeRepair, out)
    case 'repairing':
      return writeRepair(record.repair, out)
    case 'repaired':
      return out.u32(record.digest)
  }
}

function readRecord(input: Reader): Durable {
  const tag = input.u8()
  const hardState = { promised: readBallot(input), decided: input.u53() }
  switch (tag) {
    case records.hard:
      return { type: 'hard', ...hardState }
    case records.accepted:
      return { type: 'accepted', ...hardState, accepted: readList(input, 25, readPlaced) }
    case records.snapshot: {
      const snapshot = readSnapshotId(input)
      return { type: 'snapshot', ...hardState, snapshot, through: input.u53() }
    }
    case records.checkpoint: {
      const [last, snapshot] = [input.u53(), readOptional(input, readSnapshotId)]
      const memberships = readPlacedMemberships(input)
      const repair = readOptional(input, readRepair)
      return { type: 'checkpoint', ...hardState, last, snapshot, memberships, repair }
    }
    case records.repairing:
      return { type: 'repairing', ...hardState, repair: readRepair(input) }
    case records.repaired:
      return { type: 'repaired', ...hardState, digest: input.u32() }
    default:
      throw new Malformed(`unknown Multi-Paxos record type ${tag}`)
  }
}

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
  const [through, known] = [input.u53(), input.flag()]
  const round = readOptional(input, () => input.u53())
  const [awaiting, told] = [input.nodes(), input.nodes()]
  return { through, known, round, awaiting, told, members: readPlacedMembers(input) }
}
