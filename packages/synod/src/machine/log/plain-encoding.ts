/**
 * The _plain_ encoding of log operations: one byte for the operation's kind, and then its fields. operations.ts says
 * what each operation means.
 *
 * The _cluster level_ is a number that rises once all members run a newer release. From level 2 on, every operation is
 * written as in the table below. At lower levels, some operations are written as in earlier-encoding.ts instead.
 *
 * `u8`, `u32` and `u53` are unsigned integers of that many bits, and a `flag` is a boolean.
 *
 * @module
 */
import { Malformed, present, type Reader, type Writer } from '../../core/index.ts'
import { partsOf, readClient, readDigest, readKey, readTexts, readTime } from './fields.ts'
import { writeDigest, writeParts, writeTexts } from './fields.ts'
import type { Rule } from './levels.ts'
import type { CommandOperation, Digest, Operation } from './operations.ts'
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
    write: (out, { version, time, kind }) => {
      out.u53(version)
      out.u53(time)
      out.text(kind)
    },
    read: (input) => ({ type: 'upgrade', version: input.u53(), time: input.u53(), kind: input.text() }),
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

/**
 * A command has one byte of flags. The bits with the values 1, 2 and 4 come from `partsOf`, and say which optional
 * parts follow: a time, an idempotency key and a client. The bit with this value holds the field `isAmongDialects`.
 */
const amongDialectsBit = 8

/** The field `isStrict` is not written, because it is always true at the levels that use this encoding. */
export function writeCommand(out: Writer, command: CommandOperation): void {
  out.u53(command.session)
  out.u53(command.sequence)
  out.u53(command.lowest)
  out.text(command.text)
  out.u8(partsOf(command) | (command.isAmongDialects ? amongDialectsBit : 0))
  writeParts(out, command)
}

export function readCommand(input: Reader): CommandOperation {
  const session = input.u53()
  const sequence = input.u53()
  const lowest = input.u53()
  const text = input.text()

  const flags = input.u8()
  // No bit above `amongDialectsBit` may be set.
  if (flags >= 2 * amongDialectsBit) throw new Malformed(`a command has the invalid flags ${flags}`)
  const isAmongDialects = (flags & amongDialectsBit) !== 0

  const time = readTime(input, flags)
  const key = readKey(input, flags)
  const client = readClient(input, flags)
  return { type: 'command', session, sequence, lowest, text, time, key, client, isStrict: true, isAmongDialects }
}

/**
 * A digest is a member's checksum of its state. `writeDigest` writes the fields that the earlier encoding has too, and
 * this function appends the `details`: further checksums (`content` and `extra`), and two flags.
 */
function writeDetailedDigest(out: Writer, digest: Digest): void {
  const { content, extra, isCopy, isDisputed } = present(digest.details, 'a digest has details at this level')

  writeDigest(out, digest)
  writeSum(out, content)
  out.u32(extra.length)
  for (const sum of extra) writeSum(out, sum)
  out.flag(isCopy)
  out.flag(isDisputed)
}

/** Every snapshot stores the newest digests, so a Byzantine member must not be able to make them large. */
const extraSumsMax = 16

function readDetailedDigest(input: Reader): Digest {
  const digest = readDigest(input)
  const content = readSum(input)

  // `count` reads the number of items, and checks that the input has at least one byte for each.
  const count = input.count(1)
  if (count > extraSumsMax) throw new Malformed(`a digest has ${count} extra checksums`)
  const extra = Array.from({ length: count }, () => readSum(input))

  return { ...digest, details: { content, extra, isCopy: input.flag(), isDisputed: input.flag() } }
}

/** Writes a checksum, which is null if it is unknown. */
function writeSum(out: Writer, sum: number | null): void {
  out.flag(sum !== null)
  if (sum !== null) out.u32(sum)
}

function readSum(input: Reader): number | null {
  return input.flag() ? input.u32() : null
}

function writeNumbers(out: Writer, numbers: readonly number[]): void {
  out.u32(numbers.length)
  for (const number of numbers) out.u53(number)
}

function readNumbers(input: Reader): number[] {
  // `count` reads the number of items, and checks that the input has eight bytes for each.
  return Array.from({ length: input.count(8) }, () => input.u53())
}
