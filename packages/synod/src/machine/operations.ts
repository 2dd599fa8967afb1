import { Malformed, Reader, type Index, type NodeId, type Writer } from '../core/index.ts'
import { finalizedMark } from './finalization.ts'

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
    }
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

const kinds = { open: 1, command: 2, performed: 3, digest: 4, timed: 5, upgrade: 6 } as const

export function writeOperation(operation: Operation, out: Writer): void {
  if (operation.type === 'finalize') return writeOperation({ type: 'upgrade', time: 0, ...finalizedMark }, out)
  out.u8(operation.type === 'command' && operation.time !== undefined ? kinds.timed : kinds[operation.type])
  switch (operation.type) {
    case 'open':
      out.text(operation.member)
      return out.u53(operation.opening)
    case 'command':
      out.u53(operation.session)
      out.u53(operation.sequence)
      out.u53(operation.lowest)
      out.text(operation.text)
      return operation.time === undefined ? undefined : out.u53(operation.time)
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
    case kinds.performed:
      return { type: 'performed', effect: input.u53() }
    case kinds.digest:
      return {
        type: 'digest',
        digest: { member: input.text(), index: input.u53(), sum: input.u32(), length: input.u53() },
      }
    default:
      throw new Malformed(`unknown operation type ${kind}: this release supports 1 to 6`)
  }
}
