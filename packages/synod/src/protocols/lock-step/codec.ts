import { Malformed, readList, writeList, type Codec, type Reader, type Writer } from '../../core/index.ts'
import type { Joined, LockStepMessage } from './messages.ts'
import type { SignatureOf, SignedValue } from './signed-value.ts'

// These tags are part of the format, so they are never reused.
const messages = { begin: 1, said: 2 } as const
const records = { joined: 1 } as const

/**
 * A decision is stored in the place of the instance's name, after this prefix. Releases that stored no decisions take
 * it for the record of another instance and ignore it, so they can still open the journal after a downgrade.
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
      out.u8(messages[message.type])
      out.text(message.instance)
      if (message.type === 'begin') return

      out.u32(message.round)
      algorithm.write(message.message, out)
    },
    readMessage(input) {
      const type = input.u8()
      const instance = input.text()
      if (type === messages.begin) return { type: 'begin', instance }
      if (type !== messages.said) throw new Malformed(`unknown lock-step message type ${type}`)

      const round = input.u32()
      if (round < 1) throw new Malformed('lock step has no round 0')
      return { type: 'said', instance, round, message: algorithm.read(input) }
    },
    record: writeRecord,
    readRecord,
    urgency: () => 'urgent',
    attachment: () => undefined,
  }
}

function writeRecord({ instance, decision }: Joined, out: Writer): void {
  out.u8(records.joined)
  out.text(decision === undefined ? instance : decisionPrefix + JSON.stringify([instance, decision]))
}

function readRecord(input: Reader): Joined {
  const type = input.u8()
  if (type !== records.joined) throw new Malformed(`unknown lock-step record type ${type}`)

  const text = input.text()
  if (!text.startsWith(decisionPrefix)) return { type: 'joined', instance: text }

  const [instance, decision] = parseList(text.slice(decisionPrefix.length))
  if (typeof instance !== 'string' || (typeof decision !== 'string' && decision !== null))
    throw new Malformed('a lock-step decision must have an instance and a value')
  return { type: 'joined', instance, decision }
}

function parseList(json: string): readonly unknown[] {
  try {
    const parsed: unknown = JSON.parse(json)
    return Array.isArray(parsed) ? parsed : []
  } catch {
    throw new Malformed('a lock-step decision is not valid JSON')
  }
}

function writeSignature({ signer, signature }: SignatureOf, out: Writer): void {
  out.text(signer)
  out.bytes(signature)
}

/** Returns an `AlgorithmCodec` for algorithms whose messages are `SignedValue`s. */
export function signedValueCodec(protocol: string): AlgorithmCodec<SignedValue> {
  return {
    protocol,
    write({ value, signatures }, out) {
      out.text(value)
      writeList(signatures, writeSignature, out)
    },
    read(input) {
      const value = input.text()
      // Each signature has at least two length fields.
      const signatures = readList(input, 8, () => ({ signer: input.text(), signature: input.bytes().slice() }))
      return { value, signatures }
    },
  }
}
