/**
 * The journal: a write-ahead log on a disk that the caller provides. Its recovery distinguishes a torn tail from
 * corruption.
 */
export { formatVersion, seedOf, UnknownFormat } from './format.ts'
export type { SegmentFile } from './format.ts'
export { Journal, JournalUnreadable } from './journal.ts'
export { scan } from './recovery.ts'
export type { Item, Scan } from './recovery.ts'
export { segmentFileName, isSegmentFileName } from './segments.ts'
