// The deprecated exports of `synod/journal`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../journal.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code. In `X as Y`, X is the present name and Y the released one.
//
// A name comes from ./adapters if the current code alone would no longer serve those programs, for example because a
// field was renamed. The adapter supplies the released form.

export { /** @deprecated Internal, with no public replacement. */ formatVersion } from '../../journal/format.ts'
export { /** @deprecated Internal, with no public replacement. */ UnknownFormat } from '../../journal/format.ts'
export { /** @deprecated Internal, with no public replacement. */ type SegmentFile } from '../../journal/format.ts'
export { /** @deprecated Internal, with no public replacement. */ type SegmentHead } from '../../journal/format.ts'
export { /** @deprecated Internal, with no public replacement. */ type ByteRange } from '../../journal/format.ts'
export { /** @deprecated Internal, with no public replacement. */ type ByteRange as Stretch } from '../../journal/format.ts'
export { /** @deprecated Internal. `Member` and `runParticipant` manage their own journal. */ Journal } from './adapters/journal.ts'
export { /** @deprecated Internal, with no public replacement. */ JournalUnreadable } from '../../journal/journal.ts'
export { /** @deprecated Internal, with no public replacement. */ type JournalDependencies } from '../../journal/journal.ts'
export { /** @deprecated Internal, with no public replacement. */ type JournalDependencies as JournalHolder } from '../../journal/journal.ts'
export { /** @deprecated Internal, with no public replacement. */ type JournalOptions } from '../../journal/journal.ts'
export { /** @deprecated Internal, with no public replacement. */ scan } from '../../journal/recovery.ts'
export { /** @deprecated Internal, with no public replacement. */ type Item } from '../../journal/recovery.ts'
export { /** @deprecated Internal, with no public replacement. */ type Scan } from '../../journal/recovery.ts'
export { /** @deprecated Internal, with no public replacement. */ segmentFileName } from '../../journal/segments.ts'
export { /** @deprecated Internal, with no public replacement. */ segmentFileName as fileOf } from '../../journal/segments.ts'
export { /** @deprecated Internal, with no public replacement. */ isSegmentFileName } from '../../journal/segments.ts'
export { /** @deprecated Internal, with no public replacement. */ isSegmentFileName as isSegment } from '../../journal/segments.ts'
