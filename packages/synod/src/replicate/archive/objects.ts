/**
 * The contents of an archive's objects, inside their envelope. The formats reference lists the fields.
 *
 * @module
 */
import { Reader, Writer, type Index } from '../../core/index.ts'
import { readTexts, writeTexts } from '../../machine/index.ts'
import type { LibraryInUse } from '../upgrade/libraries.ts'
import { DamagedObject, seal, unseal } from './envelope.ts'
import { linkOf, type Position } from './layout.ts'
import type { ArchiveStore, StoreCallOptions } from './stores/store.ts'

/**
 * The `commands` and the `stamp` of a `MachineState`. A replay that has gone wrong skips all later runs without an
 * error, so a restore must compare its own state with these.
 */
export interface StateCheck {
  readonly commands: number
  readonly stamp: number
}

/** A committed log entry with operations. The engine's own entries are left out, so the indexes have holes. */
export interface ArchivedEntry {
  readonly index: Index
  /** When the entry took effect, in milliseconds since 1970. It never decreases within a segment. */
  readonly time: number
  /** The state after the entry. Undefined if the uploader had applied the entry before its last restart. */
  readonly check: StateCheck | undefined
  /** What `ReplicatedMachine.apply` takes. */
  readonly bytes: Uint8Array
}

export interface Segment {
  /** The position that the first entry follows. */
  readonly after: Pick<Position, 'index' | 'link'>
  readonly entries: readonly ArchivedEntry[]
}

/** Describes a snapshot. The object's content is what `ReplicatedMachine.install` takes. */
export interface SnapshotHeader {
  /** The cluster's ID. */
  readonly cluster: string
  /** How the state is stored, such as `sqlite`. */
  readonly kind: string
  /** The version of the user's machine. */
  readonly version: number
  /** The SQL of the machine's migrations. Empty if it has none. */
  readonly migrations: readonly string[]
  /** The libraries that the members had. Absent if the machine has none, or if Synod 0.3.0 wrote the snapshot. */
  readonly libraries?: readonly LibraryInUse[] | undefined
}

/** A position that was restorable when it was written. */
export interface Latest extends Position {
  /** The index of the oldest snapshot that the writer has seen. It may have expired. Synod 0.3.0 leaves it out. */
  readonly oldestSnapshot?: Index | undefined
}

export function encodeSegment(key: string, { after, entries }: Segment): Uint8Array {
  const header = new Writer()
  header.u53(after.index)
  header.text(after.link)

  const content = new Writer()
  for (const { index, time, check, bytes } of entries) {
    content.u53(index)
    content.u53(time)
    content.flag(check !== undefined)
    if (check !== undefined) {
      content.u53(check.commands)
      content.u53(check.stamp)
    }
    content.bytes(bytes)
  }
  return seal(key, header.written, content.written)
}

/** Throws `DamagedObject`. */
export function decodeSegment(key: string, bytes: Uint8Array): Segment {
  const object = unseal(key, bytes)
  const header = new Reader(object.header)
  const after = { index: header.u53(), link: header.text() }

  const content = new Reader(object.content)
  const entries: ArchivedEntry[] = []
  while (content.at < content.end) {
    const index = content.u53()
    const time = content.u53()
    const check = content.flag() ? { commands: content.u53(), stamp: content.u53() } : undefined
    entries.push({ index, time, check, bytes: content.bytes() })
  }
  return { after, entries }
}

/** Returns the link of the segment's history at an index that the segment covers. */
export function linkIn({ after, entries }: Segment, index: Index): string {
  const entry = entries.findLast((candidate) => candidate.index <= index)
  return entry === undefined ? after.link : linkOf(entry.bytes)
}

/**
 * Returns the segment's entries that follow `reached`, which is the position of a snapshot or of the previous segment.
 * Throws `DamagedObject` if the segment does not continue that history.
 */
export function entriesAfter(key: string, segment: Segment, reached: Position): ArchivedEntry[] {
  if (segment.after.index > reached.index || linkIn(segment, reached.index) !== reached.link)
    throw new DamagedObject(key, `does not continue the history at index ${reached.index}`)

  return segment.entries.filter(({ index }) => index > reached.index)
}

export function encodeSnapshotHeader({
  cluster,
  kind,
  version,
  migrations,
  libraries = [],
}: SnapshotHeader): Uint8Array {
  const out = new Writer()
  out.text(cluster)
  out.text(kind)
  out.u53(version)
  writeTexts(out, migrations)

  // Synod 0.3.0 ignores the rest of the header.
  for (const { library, runtime } of libraries) {
    out.text(library)
    out.text(runtime)
  }
  return out.written
}

export function decodeSnapshotHeader(header: Uint8Array): SnapshotHeader {
  const input = new Reader(header)
  const fields = { cluster: input.text(), kind: input.text(), version: input.u53(), migrations: readTexts(input) }

  const libraries: LibraryInUse[] = []
  while (input.at < input.end) libraries.push({ library: input.text(), runtime: input.text() })
  return libraries.length === 0 ? fields : { ...fields, libraries }
}

export function encodeLatest(key: string, { index, time, link, oldestSnapshot }: Latest): Uint8Array {
  const header = new Writer()
  header.u53(index)
  header.u53(time)
  header.text(link)

  // Synod 0.3.0 ignores the rest of the header.
  if (oldestSnapshot !== undefined) header.u53(oldestSnapshot)
  return seal(key, header.written)
}

/** Throws `DamagedObject`. */
export function decodeLatest(key: string, bytes: Uint8Array): Latest {
  const header = new Reader(unseal(key, bytes).header)
  const position = { index: header.u53(), time: header.u53(), link: header.text() }
  return header.at < header.end ? { ...position, oldestSnapshot: header.u53() } : position
}

/** A gap's key says everything, so its envelope is empty. */
export function encodeGap(key: string): Uint8Array {
  return seal(key, new Uint8Array())
}

/** Stores an object whose key and time say everything. */
export async function putEmpty(store: ArchiveStore, key: string, options: StoreCallOptions): Promise<void> {
  await store.put(key, seal(key, new Uint8Array()), options)
}
