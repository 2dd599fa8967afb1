import { Malformed, type Codec, type Reader, type Writer } from '../../core/index.ts'
import type { Bit, Choice, Decided, Durable, Message, Vote } from './messages.ts'

// Messages and records share these tags. They are part of the format, so they are never reused.
const tags = { report: 1, proposal: 2, confirmation: 3, decided: 4, missing: 5 } as const
/** The byte that stands for the vote `?`. */
const noValue = 2

/** Encodes and decodes the messages and journal records of `BenOr`. */
export const benOrCodec: Codec<Message, Durable> = {
  protocol: 'ben-or',
  message: write,
  readMessage: read,
  record: write,
  readRecord(input) {
    const record = read(input)
    if (record.type === 'missing') throw new Malformed('a Ben-Or "missing" message is not a valid journal record')
    return record
  },
  // Ben-Or has only small messages, so none is sent with a lower priority, and none has bulk data attached.
  urgency: () => 'urgent',
  attachment: () => undefined,
}

function write(message: Message, out: Writer): void {
  out.u8(tags[message.type])
  out.u53(message.round)
  if (message.type !== 'missing') out.u8(message.value === '?' ? noValue : message.value)
}

function read(input: Reader): Message {
  const tag = input.u8()
  const round = input.u53()
  if (round < 1) throw new Malformed('Ben-Or has no round 0')

  switch (tag) {
    case tags.report:
      return vote('report', round, toBit(input.u8()))
    case tags.proposal:
      return vote('proposal', round, toChoice(input.u8()))
    case tags.confirmation:
      return vote('confirmation', round, toChoice(input.u8()))
    case tags.decided:
      return { type: 'decided', round, value: toBit(input.u8()) } satisfies Decided
    case tags.missing:
      return { type: 'missing', round }
    default:
      throw new Malformed(`unknown Ben-Or message type ${tag}`)
  }
}

function vote(type: Vote['type'], round: number, value: Choice): Vote {
  return { type, round, value }
}

function toChoice(value: number): Choice {
  return value === noValue ? '?' : toBit(value)
}

function toBit(value: number): Bit {
  if (value === 0 || value === 1) return value
  throw new Malformed(`expected a bit, but got ${value}`)
}
