import {
  assert,
  Malformed,
  readList,
  readOptional,
  writeList,
  writeOptional,
  type Codec,
  type Command,
  type Reader,
  type Writer,
} from '../../core/index.ts'
import { readDetectorMessage, writeDetectorMessage } from '../failure-detectors/index.ts'
import type { Durable, Message, StrongMessage, Values } from './messages.ts'

// The encodings of two protocols, `ChandraToueg` and `StrongConsensus`. Each message or record is a one-byte tag for
// its type, followed by its fields. The tags are part of the wire and disk formats, so they are never reused.
const messageTags = {
  estimate: 1,
  proposal: 2,
  ack: 3,
  nack: 4,
  round: 5,
  decision: 6,
  broadcast: 7,
  detector: 8,
  values: 9,
} as const
const recordTags = { life: 1, stand: 2, decided: 3 } as const

/** Encodes the messages and journal records of `ChandraToueg`. */
export const chandraTouegCodec: Codec<Message, Durable> = {
  protocol: 'chandra-toueg',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
  // No message is sent with a lower priority, and none has bulk data attached.
  urgency: () => 'urgent',
  attachment: () => undefined,
}

/** Encodes the messages of `StrongConsensus`. */
export const strongCodec: Codec<StrongMessage, never> = {
  protocol: 'chandra-toueg-strong',
  message: writeStrongMessage,
  readMessage: readStrongMessage,
  record: () => assert(false, 'StrongConsensus writes no journal records'),
  readRecord: () => {
    throw new Malformed('unexpected journal record: StrongConsensus writes none')
  },
  urgency: () => 'urgent',
  attachment: () => undefined,
}

function writeMessage(message: Message, out: Writer): void {
  out.u8(messageTags[message.type])
  switch (message.type) {
    case 'decision':
      out.command(message.value)
      return
    case 'broadcast': {
      const { origin, sequence, value } = message.message
      out.text(origin)
      out.u53(sequence)
      out.command(value)
      return
    }
    case 'detector':
      writeDetectorMessage(message.message, out)
      return
    case 'estimate':
    case 'proposal':
    case 'ack':
    case 'nack':
    case 'round':
      // These all begin with their round, and with a flag that marks a retransmission.
      out.u53(message.round)
      out.flag(message.again)
      if (message.type === 'proposal') out.command(message.value)
      if (message.type === 'estimate') {
        writeOptional(message.estimate, writeCommand, out)
        out.u53(message.timestamp)
      }
  }
}

function readMessage(input: Reader): Message {
  const type = input.u8()
  switch (type) {
    case messageTags.decision:
      return { type: 'decision', value: input.command() }
    case messageTags.broadcast:
      return {
        type: 'broadcast',
        message: { origin: input.text(), sequence: input.u53(), value: input.command() },
      }
    case messageTags.detector:
      return { type: 'detector', message: readDetectorMessage(input) }
  }

  // All other messages belong to a round.
  const roundFields = { round: input.u53(), again: input.flag() }
  switch (type) {
    case messageTags.estimate:
      return { type: 'estimate', ...roundFields, estimate: readOptional(input, readCommand), timestamp: input.u53() }
    case messageTags.proposal:
      return { type: 'proposal', ...roundFields, value: input.command() }
    case messageTags.ack:
      return { type: 'ack', ...roundFields }
    case messageTags.nack:
      return { type: 'nack', ...roundFields }
    case messageTags.round:
      return { type: 'round', ...roundFields }
    default:
      throw new Malformed(`unknown Chandra-Toueg message type ${type}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(recordTags[record.type])
  switch (record.type) {
    // The node has started, and this is the count of its starts.
    case 'life':
      return out.u53(record.incarnation)
    case 'decided':
      return out.command(record.value)
    // Where the node stands: its round, the value that it would decide, and the round in which it adopted that value.
    case 'stand':
      out.u53(record.round)
      writeOptional(record.estimate, writeCommand, out)
      out.u53(record.timestamp)
  }
}

function readRecord(input: Reader): Durable {
  const type = input.u8()
  switch (type) {
    case recordTags.life:
      return { type: 'life', incarnation: input.u53() }
    case recordTags.decided:
      return { type: 'decided', value: input.command() }
    case recordTags.stand:
      return { type: 'stand', round: input.u53(), estimate: readOptional(input, readCommand), timestamp: input.u53() }
    default:
      throw new Malformed(`unknown Chandra-Toueg record type ${type}`)
  }
}

function writeCommand(command: Command, out: Writer): void {
  out.command(command)
}

function readCommand(input: Reader): Command {
  return input.command()
}

function writeStrongMessage(message: StrongMessage, out: Writer): void {
  out.u8(messageTags[message.type])
  if (message.type === 'detector') {
    writeDetectorMessage(message.message, out)
    return
  }

  out.u53(message.round)
  out.flag(message.again)
  writeList(Object.entries(message.values), writeProposedValue, out)
}

function writeProposedValue([proposer, value]: readonly [string, Command], out: Writer): void {
  out.text(proposer)
  out.command(value)
}

function readStrongMessage(input: Reader): StrongMessage {
  const type = input.u8()
  if (type === messageTags.detector) return { type: 'detector', message: readDetectorMessage(input) }
  if (type !== messageTags.values) throw new Malformed(`unknown Chandra-Toueg message type ${type}`)

  const roundFields = { round: input.u53(), again: input.flag() }
  // The minimum size of an entry lets `readList` reject a count that the input is too short for.
  const leastEntryBytes = 1
  const entries = readList(input, leastEntryBytes, () => [input.text(), input.command()] as const)
  return { type: 'values', ...roundFields, values: Object.fromEntries(entries) satisfies Values }
}
