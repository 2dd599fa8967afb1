/**
 * The journal: a write-ahead log on a disk that the caller provides. At startup, it tells a write that was interrupted
 * by a power loss, which is safe to discard, from damage to data that was already synced.
 */
export { formatVersion, seedOf, UnknownFormat } from './format.ts'
export type { SegmentFile } from './format.ts'
export { Journal, JournalUnreadable } from './journal.ts'
export { scan } from './recovery.ts'
export type { Item, Scan } from './recovery.ts'
export { segmentFileName, isSegmentFileName } from './segments.ts'
