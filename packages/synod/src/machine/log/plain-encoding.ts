/**
 * The _plain_ encoding of log operations: one byte for the operation's kind, and then its fields. operations.ts says
 * what each operation means.
 *
 * From cluster level 2 on, every operation is written as in `encodings` below. At lower levels, some are written as in
 * earlier-encoding.ts instead.
 *
 * @module
 */
import type { Reader, Writer } from '../../core/index.ts'
import { hasLaterField, readTexts, writeTexts } from './fields.ts'
import type { Rule } from './levels.ts'
import type { Operation, WayOfExecution } from './operations.ts'
import { readCommand, writeCommand } from './plain-command.ts'
import { readDetailedDigest, writeDetailedDigest } from './plain-digest.ts'
import { readRun, writeRun } from './run-encoding.ts'

/** The operations that have a plain encoding. `content` and `nothing` exist only in the earlier encoding. */
export type PlainOperation = Exclude<Operation, { type: 'content' | 'nothing' }>

export interface Encoding<Op> {
  /** The operation's first byte. A number is never reused: 2, 4, 5 and 7 belong to the earlier encoding. */
  readonly kind: number
  /**
   * Earlier releases cannot read the newer operations. So an operation may be written only at a cluster level that has
   * turned on this rule (see levels.ts). Undefined if every release can read the operation.
   */
  readonly needs: Rule | undefined
  write(out: Writer, operation: Op): void
  /** Throws `Malformed`. */
  read(input: Reader): Op
}

/** Each `read` must take the fields in the same order in which `write` puts them. */
const encodings: { readonly [Type in PlainOperation['type']]: Encoding<Extract<Operation, { type: Type }>> } = {
  open: {
    kind: 1,
    needs: undefined,
    write: (out, { member, opening }) => {
      out.text(member)
      out.u53(opening)
    },
    read: (input) => ({ type: 'open', member: input.text(), opening: input.u53() }),
  },
  performed: {
    kind: 3,
    needs: undefined,
    write: (out, { effect }) => out.u53(effect),
    read: (input) => ({ type: 'performed', effect: input.u53() }),
  },
  upgrade: {
    kind: 6,
    needs: undefined,
    // The operation's own field `kind` is not the first byte. It says how the machine stores its state, as in 'sqlite'.
    write: (out, { version, time, kind, execution }) => {
      out.u53(version)
      out.u53(time)
      out.text(kind)
      if (execution !== undefined) writeExecution(out, execution)
    },
    read: (input) => {
      const upgrade = { type: 'upgrade', version: input.u53(), time: input.u53(), kind: input.text() } as const
      return hasLaterField(input) ? { ...upgrade, execution: readExecution(input) } : upgrade
    },
  },
  fire: {
    kind: 8,
    needs: 'timersAndEvents',
    write: (out, { time, isAmongDialects }) => {
      out.u53(time)
      out.flag(isAmongDialects)
    },
    read: (input) => ({ type: 'fire', time: input.u53(), isAmongDialects: input.flag() }),
  },
  command: { kind: 9, needs: 'plainEncoding', write: writeCommand, read: readCommand },
  inputs: {
    kind: 10,
    needs: 'plainEncoding',
    write: (out, { time, seed, lineage }) => {
      out.u53(time)
      out.text(seed)
      out.flag(lineage !== undefined)
      if (lineage !== undefined) out.text(lineage)
    },
    read: (input) => {
      const inputs = { type: 'inputs', time: input.u53(), seed: input.text() } as const
      return input.flag() ? { ...inputs, lineage: input.text() } : inputs
    },
  },
  clock: {
    kind: 11,
    needs: 'plainEncoding',
    write: (out, { id, time }) => {
      out.u53(id)
      out.flag(time !== undefined)
      if (time !== undefined) out.u53(time)
    },
    read: (input) => ({ type: 'clock', id: input.u53(), time: input.flag() ? input.u53() : undefined }),
  },
  compare: {
    kind: 12,
    needs: 'plainEncoding',
    write: (out, { resetsSum, isUrgent }) => {
      out.flag(resetsSum)
      out.flag(isUrgent)
    },
    read: (input) => ({ type: 'compare', resetsSum: input.flag(), isUrgent: input.flag() }),
  },
  votes: {
    kind: 13,
    needs: 'plainEncoding',
    write: (out, { voters, rejected, applied }) => {
      out.u53(voters)
      writeNumbers(out, rejected)
      writeNumbers(out, applied)
    },
    read: (input) => ({
      type: 'votes',
      voters: input.u53(),
      rejected: readNumbers(input),
      applied: readNumbers(input),
    }),
  },
  digest: {
    kind: 14,
    needs: 'plainEncoding',
    write: (out, { digest }) => writeDetailedDigest(out, digest),
    read: (input) => ({ type: 'digest', digest: readDetailedDigest(input) }),
  },
  raise: {
    kind: 15,
    needs: 'plainEncoding',
    write: (out, { level }) => out.u53(level),
    read: (input) => ({ type: 'raise', level: input.u53() }),
  },
  fireInVersion: {
    kind: 16,
    needs: 'keptTimers',
    write: (out, { version, time, isAmongDialects }) => {
      out.u53(version)
      out.u53(time)
      out.flag(isAmongDialects)
    },
    read: (input) => ({
      type: 'fireInVersion',
      version: input.u53(),
      time: input.u53(),
      isAmongDialects: input.flag(),
    }),
  },
  suspendTimers: {
    kind: 17,
    needs: 'keptTimers',
    write: (out, { command }) => out.text(command),
    read: (input) => ({ type: 'suspendTimers', command: input.text() }),
  },
  resumeTimers: {
    kind: 18,
    needs: 'keptTimers',
    write: (out, { command }) => out.text(command),
    read: (input) => ({ type: 'resumeTimers', command: input.text() }),
  },
  retryTimers: {
    kind: 19,
    needs: 'keptTimers',
    write: (out, { names }) => writeTexts(out, names),
    read: (input) => ({ type: 'retryTimers', names: readTexts(input) }),
  },
  dropTimers: {
    kind: 20,
    needs: 'keptTimers',
    write: (out, { names }) => writeTexts(out, names),
    read: (input) => ({ type: 'dropTimers', names: readTexts(input) }),
  },
  retainKeys: {
    kind: 21,
    needs: 'sharedKeyRetention',
    write: (out, { retention, time }) => {
      out.u53(retention)
      out.u53(time)
    },
    read: (input) => ({ type: 'retainKeys', retention: input.u53(), time: input.u53() }),
  },
  run: { kind: 22, needs: 'runs', write: writeRun, read: readRun },
  repeat: {
    kind: 23,
    needs: 'runs',
    write: (out, { command }) => writeCommand(out, command),
    read: (input) => ({ type: 'repeat', command: readCommand(input) }),
  },
  attemptTimers: {
    kind: 24,
    needs: 'runs',
    write: (out, { executor, names }) => {
      out.u53(executor)
      writeTexts(out, names)
    },
    read: (input) => ({ type: 'attemptTimers', executor: input.u53(), names: readTexts(input) }),
  },
  signedCommands: {
    kind: 25,
    needs: 'signedBatches',
    write: (out, { text, time }) => {
      out.text(text)
      out.u53(time)
    },
    read: (input) => ({ type: 'signedCommands', text: input.text(), time: input.u53() }),
  },
  orderedQueries: {
    kind: 26,
    needs: 'signedBatches',
    write: (out, { text }) => out.text(text),
    read: (input) => ({ type: 'orderedQueries', text: input.text() }),
  },
  setExecution: {
    kind: 27,
    needs: 'loggedExecution',
    write: (out, { execution, version }) => {
      writeExecution(out, execution)
      out.u53(version)
    },
    read: (input) => ({ type: 'setExecution', execution: readExecution(input), version: input.u53() }),
  },
  lock: {
    kind: 28,
    needs: 'transactions',
    write: (out, { member, id, limit, silence }) => {
      out.text(member)
      out.u53(id)
      out.u53(limit)
      out.u53(silence)
    },
    read: (input) => ({
      type: 'lock',
      member: input.text(),
      id: input.u53(),
      limit: input.u53(),
      silence: input.u53(),
    }),
  },
  unlock: {
    kind: 29,
    needs: 'transactions',
    write: (out, { member, id, stamp }) => {
      out.text(member)
      out.u53(id)
      out.flag(stamp !== undefined)
      if (stamp !== undefined) out.u53(stamp)
    },
    read: (input) => ({
      type: 'unlock',
      member: input.text(),
      id: input.u53(),
      stamp: input.flag() ? input.u53() : undefined,
    }),
  },
  beginLineage: {
    kind: 30,
    needs: 'archiveLineages',
    write: (out, { lineage, replaces }) => {
      out.text(lineage.name)
      out.text(lineage.origin)
      out.flag(replaces !== undefined)
      if (replaces !== undefined) out.text(replaces)
    },
    read: (input) => ({
      type: 'beginLineage',
      lineage: { name: input.text(), origin: input.text() },
      replaces: input.flag() ? input.text() : undefined,
    }),
  },
  // Earlier releases never get this far in a log, because they stop at the version of the machine that has pages.
  part: {
    kind: 31,
    needs: 'transactions',
    write: (out, { basis, stamp, session, position, bytes }) => {
      out.u53(basis)
      out.u53(stamp)
      out.u53(session)
      out.u32(position)
      out.bytes(bytes)
    },
    read: (input) => ({
      type: 'part',
      basis: input.u53(),
      stamp: input.u53(),
      session: input.u53(),
      position: input.u32(),
      bytes: input.bytes(),
    }),
  },
}

const encodingsByKind = new Map<number, Encoding<Operation>>(
  Object.values(encodings).map((encoding) => [encoding.kind, encoding]),
)

/** The result's `write` is typed to accept any operation, but the caller must pass one of this `type`. */
export function encodingOf(type: PlainOperation['type']): Encoding<Operation> {
  return encodings[type]
}

export function encodingOfKind(kind: number): Encoding<Operation> | undefined {
  return encodingsByKind.get(kind)
}

function writeExecution(out: Writer, execution: WayOfExecution): void {
  out.flag(execution === 'leader')
}

function readExecution(input: Reader): WayOfExecution {
  return input.flag() ? 'leader' : 'all'
}

function writeNumbers(out: Writer, numbers: readonly number[]): void {
  out.u32(numbers.length)
  for (const number of numbers) out.u53(number)
}

function readNumbers(input: Reader): number[] {
  const bytesPerNumber = 8
  return Array.from({ length: input.count(bytesPerNumber) }, () => input.u53())
}
