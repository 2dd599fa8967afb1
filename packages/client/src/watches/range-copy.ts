import { noBytes } from 'synod/internal/wire'
import type { Entry } from '../entry.ts'
import type { Found, Written } from '../transaction.ts'
import type { Change, Changes } from './changes.ts'

// The in-memory copy of a range of keys that a `Mirror` keeps, and the difference between two such copies.

/** The entries of a range at one revision. The map's keys come from `mapKeyOf`. */
export interface Copy {
  readonly entries: Map<string, Entry>
  revision: number
}

/** A key as a string for a `Map`. Unlike UTF-8, Latin-1 gives different strings for different binary keys. */
export function mapKeyOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}

/** Copies an entry's bytes. They are views of its whole response, which a long-lived entry must not keep in memory. */
export function withOwnBytes(entry: Entry): Entry {
  return { ...entry, keyBytes: new Uint8Array(entry.keyBytes), valueBytes: new Uint8Array(entry.valueBytes) }
}

/** Collects the pages of one read. */
export async function copyOf(pages: AsyncIterable<Found & Written>): Promise<Copy> {
  const copy: Copy = { entries: new Map(), revision: 0 }
  for await (const { entries, revision } of pages) {
    for (const entry of entries) copy.entries.set(mapKeyOf(entry.keyBytes), withOwnBytes(entry))
    copy.revision = revision
  }
  return copy
}

/** Compares all fields, not just the revision: after a recovery, the same revision may hold a different write. */
function isSame(before: Entry | undefined, after: Entry): boolean {
  return (
    before?.modRevision === after.modRevision &&
    before.createRevision === after.createRevision &&
    before.version === after.version &&
    before.lease === after.lease &&
    Buffer.compare(before.valueBytes, after.valueBytes) === 0
  )
}

/**
 * The changes that turn the copy `before` into the second copy. The revision at which a key was deleted is unknown, so
 * a deletion gets the revision of the second copy.
 */
export function difference(before: Copy, { entries, revision }: Copy): Changes {
  const changes: Change[] = []
  const deletion = { value: '', valueBytes: noBytes, version: 0, createRevision: 0, modRevision: revision, lease: 0n }

  for (const [id, entry] of entries) if (!isSame(before.entries.get(id), entry)) changes.push({ type: 'put', ...entry })
  for (const [id, { key, keyBytes }] of before.entries)
    if (!entries.has(id)) changes.push({ type: 'delete', key, keyBytes, ...deletion })

  return { revision, changes: changes.toSorted((a, b) => a.modRevision - b.modRevision) }
}
