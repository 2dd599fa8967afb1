import { Malformed, type Codec, type Reader, type Writer } from '../../core/index.ts'
import type { Joined, LockStepMessage } from './messages.ts'

// `LockStep` runs an algorithm in rounds, to reach one agreement, which is called an instance. The message `begin`
// makes its receiver join the instance, and `said` carries a message of the algorithm. A node writes the record
// `joined` when it joins, and again with its decision.

// The type codes are part of the format, so they are never reused.
const messageTags = { begin: 1, said: 2 } as const
const recordTags = { joined: 1 } as const

/**
 * A record has a single text field. Without a decision, that is the name of the instance. With one, it is this prefix,
 * followed by `[instance, decision]` in JSON. Releases that stored no decisions take such a text for the name of
 * another instance and ignore the record, so they can still open the journal after a downgrade.
 */
const decisionPrefix = '\0decided '

/** Encodes and decodes the messages of a synchronous algorithm. Pass it to `lockStepCodec`. */
export interface AlgorithmCodec<Message> {
  /** The protocol's name, at most 64 bytes long. */
  readonly protocol: string
  write(message: Message, out: Writer): void
  /** Decodes a message. Throws `Malformed` for invalid input. */
  read(input: Reader): Message
}

/** Builds the codec for `LockStep` from the codec for its algorithm's messages. */
export function lockStepCodec<Message>(algorithm: AlgorithmCodec<Message>): Codec<LockStepMessage<Message>, Joined> {
  return {
    protocol: algorithm.protocol,
    message(message, out) {
      out.u8(messageTags[message.type])
      out.text(message.instance)
      if (message.type === 'begin') return

      out.u32(message.round)
      algorithm.write(message.message, out)
    },
    readMessage(input) {
      const type = input.u8()
      const instance = input.text()
      if (type === messageTags.begin) return { type: 'begin', instance }
      if (type !== messageTags.said) throw new Malformed(`unknown lock-step message type ${type}`)

      const round = input.u32()
      if (round < 1) throw new Malformed('lock step has no round 0')
      return { type: 'said', instance, round, message: algorithm.read(input) }
    },
    record: writeRecord,
    readRecord,
    // A message must arrive within its round, so it must not queue behind a bulk transfer.
    urgency: () => 'urgent',
    // No message refers to a snapshot.
    attachment: () => undefined,
  }
}

function writeRecord({ instance, decision }: Joined, out: Writer): void {
  out.u8(recordTags.joined)
  out.text(decision === undefined ? instance : decisionPrefix + JSON.stringify([instance, decision]))
}

function readRecord(input: Reader): Joined {
  const type = input.u8()
  if (type !== recordTags.joined) throw new Malformed(`unknown lock-step record type ${type}`)

  const text = input.text()
  if (!text.startsWith(decisionPrefix)) return { type: 'joined', instance: text }

  const [instance, decision] = parseList(text.slice(decisionPrefix.length))
  if (typeof instance !== 'string' || (typeof decision !== 'string' && decision !== null))
    throw new Malformed('a lock-step decision must have an instance and a value')
  return { type: 'joined', instance, decision }
}

/** Parses a JSON array. Any other JSON value gives an empty list, which the caller rejects for its missing fields. */
function parseList(json: string): readonly unknown[] {
  try {
    const parsed: unknown = JSON.parse(json)
    return Array.isArray(parsed) ? parsed : []
  } catch {
    throw new Malformed('a lock-step decision is not valid JSON')
  }
}
