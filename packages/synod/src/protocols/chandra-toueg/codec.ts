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

// These tags are part of the wire and disk formats, so they are never reused.
const messages = {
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
const records = { life: 1, stand: 2, decided: 3 } as const

/** Encodes the messages and journal records of `ChandraToueg`. */
export const chandraTouegCodec: Codec<Message, Durable> = {
  protocol: 'chandra-toueg',
  message: writeMessage,
  readMessage,
  record: writeRecord,
  readRecord,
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
  out.u8(messages[message.type])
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
    case messages.decision:
      return { type: 'decision', value: input.command() }
    case messages.broadcast:
      return {
        type: 'broadcast',
        message: { origin: input.text(), sequence: input.u53(), value: input.command() },
      }
    case messages.detector:
      return { type: 'detector', message: readDetectorMessage(input) }
  }

  // All other messages belong to a round.
  const roundFields = { round: input.u53(), again: input.flag() }
  switch (type) {
    case messages.estimate:
      return { type: 'estimate', ...roundFields, estimate: readOptional(input, readCommand), timestamp: input.u53() }
    case messages.proposal:
      return { type: 'proposal', ...roundFields, value: input.command() }
    case messages.ack:
      return { type: 'ack', ...roundFields }
    case messages.nack:
      return { type: 'nack', ...roundFields }
    case messages.round:
      return { type: 'round', ...roundFields }
    default:
      throw new Malformed(`unknown Chandra-Toueg message type ${type}`)
  }
}

function writeRecord(record: Durable, out: Writer): void {
  out.u8(records[record.type])
  switch (record.type) {
    case 'life':
      return out.u53(record.incarnation)
    case 'decided':
      return out.command(record.value)
    case 'stand':
      out.u53(record.round)
      writeOptional(record.estimate, writeCommand, out)
      out.u53(record.timestamp)
  }
}

function readRecord(input: Reader): Durable {
  const type = input.u8()
  switch (type) {
    case records.life:
      return { type: 'life', incarnation: input.u53() }
    case records.decided:
      return { type: 'decided', value: input.command() }
    case records.stand:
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
  out.u8(messages[message.type])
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
  if (type === messages.detector) return { type: 'detector', message: readDetectorMessage(input) }
  if (type !== messages.values) throw new Malformed(`unknown Chandra-Toueg message type ${type}`)

  const roundFields = { round: input.u53(), again: input.flag() }
  const entries = readList(input, 1, () => [input.text(), input.command()] as const)
  return { type: 'values', ...roundFields, values: Object.fromEntries(entries) satisfies Values }
}
