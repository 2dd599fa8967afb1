import { Malformed, Reader, type Index, type NodeId, type Writer } from '../core/index.ts'
import { finalizedMark } from './finalization.ts'
import type { ClientCall } from './system/clients.ts'
import type { CommandKey } from './system/keys.ts'

/**
 * What members put into the log. Numbers of sessions, commands and effects begin at 1.
 *
 * | byte | operation | fields |
 * |---|---|---|
 * | 1 | a member opens a session | text member, u53 opening |
 * | 2 | a command | u53 session, u53 sequence, u53 lowest, text JSON |
 * | 3 | an effect was performed | u53 effect |
 * | 4 | a member's digest | text member, u53 index, u32 sum, u53 length |
 * | 5 | a command with its time | as 2, then u53 time |
 * | 6 | the cluster switches to a version | u53 version, u53 time, text kind |
 * | 6 | the Synod upgrade is finalized | the same, with the version and kind of `finalizedMark` |
 * | 7 | a command with a key or from a client | as 2, then u8 flags, and the `parts` that they announce |
 * | 8 | the earliest timer fires, if it is due | u53 time, u8 whether the members' libraries differ |
 */
export type Operation =
  | {
      readonly type: 'open'
      readonly member: NodeId
      /** How often the member was started before. */
      readonly opening: number
    }
  | {
      readonly type: 'command'
      readonly session: number
      readonly sequence: number
      /** The proposer no longer waits for any command with a lower sequence number. */
      readonly lowest: number
      /** JSON. */
      readonly text: string
      /** The proposer's clock, in milliseconds since 1970. Only once the machine has a version. */
      readonly time?: number | undefined
      readonly key?: CommandKey | undefined
      readonly client?: ClientCall | undefined
    }
  /** See `withDialectsMark` for `isAmongDialects`. */
  | { readonly type: 'fire'; readonly time: number; readonly isAmongDialects: boolean }
  | { readonly type: 'performed'; readonly effect: number }
  | { readonly type: 'digest'; readonly digest: Digest }
  | { readonly type: 'upgrade'; readonly version: number; readonly time: number; readonly kind: string }
  | { readonly type: 'finalize' }

/** A checksum of one member's state after it applied the entry at `index`. */
export interface Digest {
  readonly member: NodeId
  readonly index: Index
  readonly sum: number
  /** The length of the serialized state. Large states are compared less often. */
  readonly length: number
}

const kinds = { open: 1, command: 2, performed: 3, digest: 4, timed: 5, upgrade: 6, identified: 7, fire: 8 } as const
const parts = { time: 1, key: 2, client: 4 } as const

export type CommandOperation = Extract<Operation, { type: 'command' }>

export function writeOperation(operation: Operation, out: Writer): void {
  if (operation.type === 'finalize') return writeOperation({ type: 'upgrade', time: 0, ...finalizedMark }, out)
  if (operation.type === 'command') return writeCommand(operation, out)
  out.u8(kinds[operation.type])
  switch (operation.type) {
    case 'open':
      out.text(operation.member)
      return out.u53(operation.opening)
    case 'fire':
      out.u53(operation.time)
      return out.u8(Number(operation.isAmongDialects))
    case 'upgrade':
      out.u53(operation.version)
      out.u53(operation.time)
      return out.text(operation.kind)
    case 'performed':
      return out.u53(operation.effect)
    case 'digest': {
      const { member, index, sum, length } = operation.digest
      out.text(member)
      out.u53(index)
      out.u32(sum)
      return out.u53(length)
    }
  }
}

function writeCommand({ session, sequence, lowest, text, time, key, client }: CommandOperation, out: Writer): void {
  const flags = (time === undefined ? 0 : parts.time) | (key ? parts.key : 0) | (client ? parts.client : 0)
  out.u8(flags === 0 ? kinds.command : flags === parts.time ? kinds.timed : kinds.identified)
  out.u53(session)
  out.u53(sequence)
  out.u53(lowest)
  out.text(text)
  if (flags > parts.time) out.u8(flags)
  if (time !== undefined) out.u53(time)
  if (key !== undefined) {
    out.text(key.name)
    out.u53(key.fingerprint)
    out.u53(key.time)
    out.u53(key.retention)
  }
  if (client === undefined) return
  out.text(client.id)
  out.u53(client.sequence)
  out.u53(client.lowest)
  out.u53(client.since)
}

function readIdentified(input: Reader): CommandOperation {
  const [session, sequence, lowest, text, flags] = [input.u53(), input.u53(), input.u53(), input.text(), input.u8()]
  if (flags <= parts.time || flags >= 2 * parts.client) throw new Malformed(`a command has the invalid flags ${flags}`)
  const time = flags & parts.time ? input.u53() : undefined
  const key =
    flags & parts.key
      ? { name: input.text(), fingerprint: input.u53(), time: input.u53(), retention: input.u53() }
      : undefined
  const client =
    flags & parts.client
      ? { id: input.text(), sequence: input.u53(), lowest: input.u53(), since: input.u53() }
      : undefined
  return { type: 'command', session, sequence, lowest, text, time, key, client }
}

/** Throws `Malformed` for an operation that this version does not know. */
export function readOperation(bytes: Uint8Array): Operation {
  return readOperationAt(new Reader(bytes), 0, bytes.length)
}

/** Reads one of many operations in the reader's bytes. A view and a reader for each would cost more than reading it. */
export function readOperationAt(input: Reader, start: number, end: number): Operation {
  input.at = start
  input.end = Math.min(end, input.control.length)
  const operation = readFields(input)
  input.done()
  return operation
}

function readFields(input: Reader): Operation {
  const kind = input.u8()
  switch (kind) {
    case kinds.open:
      return { type: 'open', member: input.text(), opening: input.u53() }
    case kinds.command:
    case kinds.timed: {
      const session = input.u53()
      const sequence = input.u53()
      const lowest = input.u53()
      const text = input.text()
      if (kind === kinds.command) return { type: 'command', session, sequence, lowest, text }
      return { type: 'command', session, sequence, lowest, text, time: input.u53() }
    }
    case kinds.upgrade: {
      const [version, time, machineKind] = [input.u53(), input.u53(), input.text()]
      if (version === finalizedMark.version && machineKind === finalizedMark.kind) return { type: 'finalize' }
      return { type: 'upgrade', version, time, kind: machineKind }
    }
    case kinds.identified:
      return readIdentified(input)
    case kinds.fire:
      return { type: 'fire', time: input.u53(), isAmongDialects: input.u8() !== 0 }
    case kinds.performed:
      return { type: 'performed', effect: input.u53() }
    case kinds.digest:
      return {
        type: 'digest',
        digest: { member: input.text(), index: input.u53(), sum: input.u32(), length: input.u53() },
      }
    default:
      throw new Malformed(`unknown operation type ${kind}: this release supports 1 to 8`)
  }
}
