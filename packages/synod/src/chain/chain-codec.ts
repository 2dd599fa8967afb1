// The wire and journal encodings that all blockchains share. A message or record is a one-byte type code, followed by
// its fields. A "form" describes one such type: its code, and how to write and read its fields. A protocol combines the
// shared forms in this file with its own, and passes them all to `chainCodec`.

import { Malformed, present, readList, writeList, type Codec, type Reader, type Writer } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import { digestBytes, digestOfBytes } from './bytes.ts'
import type { BlockRecord } from './chain-node.ts'
import type { ExchangeMessage } from './exchange-messages.ts'
import { readPayment, writePayment } from './payment.ts'

/** A block's ID is a SHA-256 hash. */
const idBytes = 32

/** A protocol's block encoding. */
export interface BlockCodec<Block> {
  readonly write: (block: Block, out: Writer) => void
  readonly read: (input: Reader) => Block
  /** The minimum size of an encoded block. With it, a reader can reject a list that claims more blocks than can fit. */
  readonly leastBytes: number
}

interface Typed {
  readonly type: string
}

/** The encoding of one message type or record type. */
export interface Form<T> {
  /** The type code. It is part of the format and must never be reused. */
  readonly number: number
  write(value: T, out: Writer): void
  read(input: Reader): T
}

/** One form for each type in the union `T`, by the type's name. */
export type Forms<T extends Typed> = { readonly [Type in T['type']]: Form<Extract<T, { readonly type: Type }>> }

/** Builds a blockchain's codec from the encodings of its message and record types. */
export function chainCodec<Message extends Typed, Durable extends Typed>(
  protocol: string,
  messages: Forms<Message>,
  records: Forms<Durable>,
): Codec<Message, Durable> {
  const messageCodec = unionCodec(messages, 'message')
  const recordCodec = unionCodec(records, 'record')

  return {
    protocol,
    message: messageCodec.write,
    readMessage: messageCodec.read,
    record: recordCodec.write,
    readRecord: recordCodec.read,
    // Blocks are large, and must not delay other messages.
    urgency: ({ type }) => (type === 'blocks' ? 'bulk' : 'urgent'),
    // An attachment is a snapshot that must reach the receiver before the message does. Blockchains send none.
    attachment: () => undefined,
  }
}

/** Combines the forms of several types into one encoding, which begins with the type code. */
function unionCodec<T extends Typed>(
  forms: Forms<T>,
  kind: 'message' | 'record',
): { write: (value: T, out: Writer) => void; read: (input: Reader) => T } {
  const byType: Readonly<Record<string, Form<T>>> = forms
  const byNumber = new Map(Object.values(byType).map((form) => [form.number, form]))

  return {
    write: (value, out) => {
      const form = present(byType[value.type], 'each type has an encoding')
      out.u8(form.number)
      form.write(value, out)
    },
    read: (input) => {
      const number = input.u8()
      const form = byNumber.get(number)
      if (form === undefined) throw new Malformed(`unknown blockchain ${kind} type ${number}`)
      return form.read(input)
    },
  }
}

/** Encodings of the messages that all blockchains use to exchange blocks and payments. */
export function exchangeForms<Block>(blocks: BlockCodec<Block>): Forms<ExchangeMessage<Block>> {
  return {
    blocks: {
      number: 1,
      write: (message, out) => {
        writeId(message.wanted, out)
        writeList(message.blocks, blocks.write, out)
      },
      read: (input) => ({
        type: 'blocks',
        wanted: readId(input),
        blocks: readList(input, blocks.leastBytes, blocks.read),
      }),
    },
    ask: {
      number: 2,
      write: ({ wanted, known }, out) => {
        writeId(wanted, out)
        writeList(known, writeId, out)
      },
      read: (input) => ({ type: 'ask', wanted: readId(input), known: readList(input, idBytes, readId) }),
    },
    head: {
      number: 3,
      write: ({ id }, out) => writeId(id, out),
      read: (input) => ({ type: 'head', id: readId(input) }),
    },
    pay: {
      number: 4,
      write: ({ payment }, out) => writePayment(payment, out),
      read: (input) => ({ type: 'pay', payment: readPayment(input) }),
    },
    recorded: {
      number: 5,
      write: ({ height }, out) => out.u53(height),
      read: (input) => ({ type: 'recorded', height: input.u53() }),
    },
  }
}

/** Encodings of the journal records that all blockchains use. */
export function blockForms<Block>(blocks: BlockCodec<Block>): Forms<BlockRecord<Block>> {
  return {
    block: {
      number: 1,
      write: ({ block }, out) => blocks.write(block, out),
      read: (input) => ({ type: 'block', block: blocks.read(input) }),
    },
    decided: {
      number: 2,
      write: ({ id }, out) => writeId(id, out),
      read: (input) => ({ type: 'decided', id: readId(input) }),
    },
  }
}

export function writeId(id: BlockId, out: Writer): void {
  out.raw(digestBytes(id))
}

export function readId(input: Reader): BlockId {
  const bytes: number[] = []
  while (bytes.length < idBytes) bytes.push(input.u8())
  return digestOfBytes(bytes)
}
