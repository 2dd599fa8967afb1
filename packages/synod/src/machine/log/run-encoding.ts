/**
 * Encodes a run's fields. plain-encoding.ts writes the byte before them, which identifies the operation.
 *
 * @module
 */
import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import type { TimedRow } from '../system/row-text.ts'
import {
  commandParts,
  hasLaterField,
  partsOf,
  readClient,
  readKey,
  readTexts,
  writeParts,
  writeTexts,
} from './fields.ts'
import type { Requested, RunOperation } from './operations.ts'

/**
 * The first byte of a subject says what it is. This value stands for a timer. Any other stands for a call, and consists
 * of flags that say whether the call has an idempotency key and a client.
 */
const timerMark = 0x80
/** This flag of a call says that the run has pages. They take the place of its writes, and of all fields after those. */
const pagesFlag = 0x40
/** This flag of a call says that the run's maker follows the subject. It too is set only in a cluster that has pages. */
const makerFlag = 0x20

export function writeRun(out: Writer, run: RunOperation): void {
  out.u53(run.basis)
  out.u53(run.version)
  out.u53(run.stamp)
  writeSubject(out, run.subject, (run.pages === undefined ? 0 : pagesFlag) | (run.maker === undefined ? 0 : makerFlag))
  if (run.maker !== undefined) out.text(run.maker)

  out.u53(run.time)
  out.text(run.outcome)
  if (run.pages !== undefined) {
    out.u32(run.pages.parts)
    out.bytes(run.pages.bytes)
    return
  }

  out.text(run.writes)
  writeTexts(out, run.effects)
  writeTimers(out, run.requested.timers)
  writeTexts(out, run.requested.events)
  if (run.rowSumChange !== undefined) out.u32(run.rowSumChange)
  // A run with a seed always has the field before it, whose rule came earlier.
  if (run.seed !== undefined) out.text(run.seed)
}

export function readRun(input: Reader): RunOperation {
  const basis = input.u53()
  const version = input.u53()
  const stamp = input.u53()
  const mark = input.u8()
  const subject = readSubject(input, mark)
  const maker = (mark & makerFlag) === 0 ? undefined : { maker: input.text() }
  const time = input.u53()
  const outcome = input.text()

  if ((mark & pagesFlag) !== 0) {
    const pages = { parts: input.u32(), bytes: input.bytes() }
    const requested = { timers: [], events: [] }
    return {
      type: 'run',
      basis,
      version,
      stamp,
      subject,
      time,
      outcome,
      writes: '',
      effects: [],
      requested,
      pages,
      ...maker,
    }
  }

  return {
    type: 'run',
    basis,
    version,
    stamp,
    subject,
    time,
    outcome,
    writes: input.text(),
    effects: readTexts(input),
    requested: { timers: readTimers(input), events: readTexts(input) },
    rowSumChange: hasLaterField(input) ? input.u32() : undefined,
    ...(hasLaterField(input) && { seed: input.text() }),
    ...maker,
  }
}

function writeSubject(out: Writer, subject: RunOperation['subject'], runFlags: number): void {
  if (subject.type === 'timer') {
    out.u8(timerMark)
    out.text(subject.name)
    out.u53(subject.time)
    out.u32(subject.sum)
    return
  }

  // A call's optional _parts_ are its key and its client.
  out.u8(partsOf(subject) | runFlags)
  out.u53(subject.session)
  out.u53(subject.sequence)
  out.u53(subject.lowest)
  writeParts(out, subject)
}

/** `parts` is the subject's first byte. */
function readSubject(input: Reader, parts: number): RunOperation['subject'] {
  if (parts === timerMark) return { type: 'timer', name: input.text(), time: input.u53(), sum: input.u32() }

  const unknownFlags = parts & ~(commandParts.key | commandParts.client | pagesFlag | makerFlag)
  if (unknownFlags !== 0) throw new Malformed(`a run has the invalid flags ${parts}`)

  return {
    type: 'call',
    session: input.u53(),
    sequence: input.u53(),
    lowest: input.u53(),
    key: readKey(input, parts),
    client: readClient(input, parts),
  }
}

/** Each item is a timer to set, or the name alone of a timer to cancel. */
function writeTimers(out: Writer, timers: Requested['timers']): void {
  out.u32(timers.length)

  for (const timer of timers) {
    const isCancelled = typeof timer === 'string'
    out.text(isCancelled ? timer : timer.name)
    out.flag(isCancelled)
    if (isCancelled) continue

    out.u53(timer.time)
    out.text(timer.value)
  }
}

function readTimers(input: Reader): Requested['timers'] {
  const timers: (TimedRow | string)[] = []

  for (let left = input.count(1); left > 0; left--) {
    const name = input.text()
    const isCancelled = input.flag()
    // A new timer has no attempts in `unchecked`.
    timers.push(isCancelled ? name : { name, time: input.u53(), value: input.text(), unchecked: '' })
  }
  return timers
}
