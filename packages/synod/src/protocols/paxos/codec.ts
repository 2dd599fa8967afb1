// The binary format of single-decree Paxos: of the messages that nodes exchange, and of the records that a node writes
// to its journal on disk. Each begins with a one-byte tag for its type, and its fields follow in a fixed order.

import { Malformed, readOptional, writeOptional, type Codec, type Reader, type Writer } from '../../core/index.ts'
import type { Ballot, Durable, Message, Proposal } from './messages.ts'

// Other releases and existing journals depend on these numbers. Never give a number a new meaning.
const messageTags = { wish: 1, prepare: 2, promise: 3, accept: 4, accepted: 5, refused: 6, chosen: 7 } as const
const recordTags = { began: 1, promised: 2, accepted: 3, chosen: 4 } as const

/** Encodes and decodes Paxos messages and journal records. Decoding throws `Malformed` if the bytes are invalid. */
export const paxosCodec: Codec<Message, Durable> = {
  protocol: 'paxos',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  // Urgent messages overtake bulk transfers of log entries. This protocol has no log, so all its messages are urgent.
  urgency: () => 'urgent',
  // An attachment is a snapshot that must arrive before its message. This protocol has no snapshots.
  attachment: () => undefined,
}

function writeMessage(message: Message, out: Writer): void {
  out.u8(messageTags[message.type])
  switch (message.type) {
    case 'wish':
      // A node asks the proposer to propose this value.
      out.command(message.value)
      break
    case 'prepare':
      writeBallot(message.ballot, out)
      break
    case 'promise':
      writeBallot(message.ballot, out)
      // The sender's latest accepted proposal, if it has accepted any.
      writeOptional(message.accepted, writeProposal, out)
      break
    case 'refused':
      // The ballot that is refused, and then the higher ballot that the sender has promised.
      writeBallot(message.ballot, out)
      writeBallot(message.promised, out)
      break
    case 'accept':
    case 'accepted':
    case 'chosen':
      writeProposal(message, out)
      break
  }
}

function readMessage(input: Reader): Message {
  const tag = input.u8()
  switch (tag) {
    case messageTags.wish:
      return { type: 'wish', value: input.command() }
    case messageTags.prepare:
      return { type: 'prepare', ballot: readBallot(input) }
    case messageTags.promise:
      return { type: 'promise', ballot: readBallot(input), accepted: readOptional(input, readProposal) }
    case messageTags.accept:
      return { type: 'accept', ...readProposal(input) }
    case messageTags.accepted:
      return { type: 'accepted', ...readProposal(input) }
    case messageTags.refused:
      return { type: 'refused', ballot: readBallot(input), promised: readBallot(input) }
    case messageTags.chosen:
      return { type: 'chosen', ...readProposal(input) }
    default:
      throw new Malformed(`unknown Paxos message type ${tag}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(recordTags[record.type])
  switch (record.type) {
    case 'began':
      // The proposer has begun this round, and must not use it again after a restart.
      out.u53(record.round)
      break
    case 'promised':
      writeBallot(record.ballot, out)
      break
    case 'accepted':
    case 'chosen':
      writeProposal(record, out)
      break
  }
}

function readRecord(input: Reader): Durable {
  const tag = input.u8()
  switch (tag) {
    case recordTags.began:
      return { type: 'began', round: input.u53() }
    case recordTags.promised:
      return { type: 'promised', ballot: readBallot(input) }
    case recordTags.accepted:
      return { type: 'accepted', ...readProposal(input) }
    case recordTags.chosen:
      return { type: 'chosen', ...readProposal(input) }
    default:
      throw new Malformed(`unknown Paxos record type ${tag}`)
  }
}

/**
 * A ballot is a round number and its proposer's ID. `u53` writes a non-negative integer up to JavaScript's safe limit.
 */
function writeBallot({ round, id }: Ballot, out: Writer): void {
  out.u53(round)
  out.text(id)
}

function readBallot(input: Reader): Ballot {
  return { round: input.u53(), id: input.text() }
}

/** A proposal is a ballot and the proposed value, which is a client's command. */
function writeProposal({ ballot, value }: Proposal, out: Writer): void {
  writeBallot(ballot, out)
  out.command(value)
}

function readProposal(input: Reader): Proposal {
  return { ballot: readBallot(input), value: input.command() }
}
