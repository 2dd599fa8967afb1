import { Malformed, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import type { DigestSchedule } from './digests.ts'
import { barrierHead } from './finalization.ts'
import { chunkBytesMax, framed, FrameReader, PieceSource } from './pieces.ts'
import type { WrittenSessions } from './sessions.ts'
import { hasFields, isNumber } from './stored-json.ts'
import { decodeValue, encodeValue, isEncodable } from './values.ts'

/** What a snapshot has beside the user's state. */
export interface Head {
  readonly commands: number
  readonly lastSession: number
  readonly sessions: WrittenSessions
  readonly lastEffect: number
  readonly effects: readonly (readonly [number, unknown])[]
  readonly digests: DigestSchedule
  /** The machine's version and the time of its latest command. Both are absent at version 0. */
  readonly version?: number
  readonly clock?: number
  /** The kind of machine that wrote the state. Absent at version 0, and before the first command if there is no state. */
  readonly kind?: string | undefined
  /** Present once the Synod upgrade is finalized. */
  readonly finalized?: true
  /** Present in a snapshot in which the pages of the `SystemState` follow the head. */
  readonly hasPages?: true
}

/** Returns the oldest format that can hold the head, so that earlier releases can read it for as long as possible. */
function formatOf({ version, finalized }: Head): number {
  if (finalized === true) return 3
  return version === undefined ? 1 : 2
}

/** A snapshot is the head, as JSON behind its length in bytes (u32), followed by any pages and the storage's own bytes. */
export class MachineSnapshot implements SnapshotSource {
  private barrier: Uint8Array | undefined
  private head: Uint8Array
  private readonly pages: SnapshotSource | undefined
  private readonly state: SnapshotSource | undefined

  constructor(head: Head, state: SnapshotSource | undefined, pages?: Iterator<string>) {
    this.barrier = head.finalized && framed(barrierHead)
    this.head = framed(headText(pages === undefined ? head : { ...head, hasPages: true }))
    this.pages = pages && new PieceSource(pages)
    this.state = state
  }

  next(isBorrowed?: boolean): Uint8Array | undefined {
    const { barrier, head } = this
    this.barrier = undefined
    if (barrier !== undefined) return barrier
    if (head.length === 0) return this.pages?.next() ?? this.state?.next(isBorrowed)
    this.head = head.subarray(chunkBytesMax)
    return head.subarray(0, chunkBytesMax)
  }

  close(): void {
    this.state?.close()
  }
}

/** Reads the head and the pages of a `MachineSnapshot`, and streams the rest to the sink that `begin` returns. */
export class MachineSink implements SnapshotSink {
  private readonly begin: (head: Head) => SnapshotSink
  private readonly page: (name: string, text: string) => void
  private head: Head | undefined
  private state: SnapshotSink | undefined
  private readonly frames = new FrameReader()

  constructor(begin: (head: Head) => SnapshotSink, page: MachineSink['page']) {
    this.page = page
    this.begin = begin
  }

  write(part: Uint8Array): void {
    if (this.state !== undefined) return this.state.write(part)
    this.frames.add(part)
    for (let text = this.frames.next(); text !== undefined; text = this.frames.next()) {
      const head = this.read(text)
      if (head === undefined) continue
      this.state = this.begin(head)
      return this.state.write(this.frames.peek())
    }
  }

  /** Returns the head if the storage's bytes follow this text. */
  private read(text: string): Head | undefined {
    if (this.head === undefined) {
      if (text === barrierHead) return undefined
      const { hasPages, ...head } = checkedHead(decodeValue(text))
      this.head = head
      return hasPages === true ? undefined : head
    }
    if (text === '') return this.head
    const end = text.indexOf('\n')
    this.page(text.slice(0, end), text.slice(end + 1))
    return undefined
  }

  prepare(): boolean {
    return this.state?.prepare?.() === true
  }

  finish(): void {
    if (this.state === undefined) throw new Malformed('the snapshot of the state machine has no end')
    this.state.finish()
  }
}

/**
 * Returns a sink that throws `Malformed` only from `finish`, as a member expects. Each call of `sink` goes through
 * `run`, which may handle or convert other errors.
 */
export function deferringErrors(sink: SnapshotSink, run = (step: () => unknown): unknown => step()): SnapshotSink {
  let failure: Malformed | undefined
  const attempt = (step: () => unknown): unknown => {
    try {
      return failure ?? run(step)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      return (failure = error)
    }
  }
  return {
    write: (bytes) => void attempt(() => sink.write(bytes)),
    prepare: () => attempt(() => sink.prepare?.()) === true,
    finish: () => {
      attempt(() => sink.finish())
      if (failure !== undefined) throw failure
    },
  }
}

export function headText(head: Head): string {
  return encodeValue({ v: formatOf(head), ...head }, 'the head of the snapshot')
}

/** Throws `Malformed` unless this decoded value is a head. */
export function checkedHead(head: unknown): Head {
  if (!hasFields(head, { v: 'number' })) throw new Malformed('the snapshot of the state machine has no version')
  const { v } = head
  if (Number(v) > 3)
    throw new Malformed(`the snapshot has format version ${String(v)}, but this release supports versions 1 to 3`)
  if (!isHead(head) || !isEncodable(head) || formatOf(head) !== v)
    throw new Malformed('the snapshot of the state machine has an invalid head')
  return head
}

function isHead(head: unknown): head is Head {
  if (!hasFields(head, { commands: 'number', lastSession: 'number', lastEffect: 'number' })) return false
  const { sessions, effects, digests, version, clock, kind } = head
  const isVersioned = isNumber(version) && version > 0 && isNumber(clock)
  if (!isVersioned && (version !== undefined || clock !== undefined)) return false
  if (kind !== undefined && (!isVersioned || typeof kind !== 'string')) return false
  const isSession = (session: unknown): boolean =>
    hasFields(session, { number: 'number', member: 'string', opening: 'number', lowest: 'number' }) &&
    isNumbered(session['outcomes'], (outcome) => hasFields(outcome, { type: 'string' }))
  return (
    isList(sessions, isSession) &&
    isNumbered(effects, () => true) &&
    hasFields(digests, { next: 'number' }) &&
    isList(digests['reports'], (report) => hasFields(report, { member: 'string', index: 'number', sum: 'number' }))
  )
}

function isList(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(value) && value.every(isItem)
}

/** Whether the value is the list of entries of a map with numbers as keys. */
function isNumbered(value: unknown, isItem: (item: unknown) => boolean): boolean {
  return isList(value, (entry) => Array.isArray(entry) && isNumber(entry[0]) && isItem(entry[1]))
}
