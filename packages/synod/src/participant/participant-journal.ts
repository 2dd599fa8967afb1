import { DiskError, isError, type Codec, type Halt, type Ports } from '../core/index.ts'
import { isSegmentFileName, segmentFileName, type Journal, type Scan } from '../journal/index.ts'
import type { Admission } from './admission.ts'
import { waitFor, waitOrThrow, type Task } from '../member/base/task.ts'

// Reads a participant's journal at startup. A _participant_ is the small counterpart of a cluster member. It runs a
// protocol that has no state machine or clients, such as single-decree Paxos or a blockchain.
//
// Besides the protocol's records, a journal has _checkpoints_, with which it begins each of its files (segments) and
// each run. A participant has nothing to put there. So in `Durable | undefined`, `undefined` stands for a checkpoint.

/**
 * Returns the protocol's records, or the reason why the participant must halt. Each `yield*` waits for the callback
 * `done`, like `await`. `waitOrThrow` throws if `done` gets an error, while `waitFor` returns the error.
 */
export function* readJournal<Durable>(
  disk: Ports['disk'],
  journal: Journal<Durable | undefined>,
  admission: Admission,
): Task<Durable[] | Halt> {
  const names = yield* waitOrThrow<readonly string[]>((done) => disk.list(done))
  const hasJournal = names.some(isSegmentFileName)
  // The admission checks that the directory is intact, and belongs to this participant. If so, it gives no `Halt`.
  const refused = yield* waitFor<Halt | undefined>((done) => admission.open(hasJournal, done))
  if (refused !== undefined) return refused

  // A new journal consists of its first segment, which begins with a checkpoint.
  const emptyCheckpoint = undefined
  if (!hasJournal) yield* waitOrThrow((done) => journal.format(emptyCheckpoint, done))
  const files = hasJournal ? names : [segmentFileName(1)]

  // A `DiskError` means that the disk has failed, which the caller reports. Any other error is about the contents.
  const scan = yield* waitFor<Scan<Durable | undefined> | Error>((done) => journal.open(files, done))
  if (scan instanceof DiskError) throw scan
  if (isError(scan)) return { code: 'corrupt', message: scan.message, cause: scan }

  const message = 'the journal has lost records that were synced, and this protocol has no way to repair it'
  // `recordsOf` returns no list at all if the journal has a hole.
  return recordsOf(scan) ?? { code: 'corrupt', message }
}

/** Returns the protocol's records in order, or undefined if any synced record is lost. */
function recordsOf<Durable>({ items }: Scan<Durable | undefined>): Durable[] | undefined {
  const records: Durable[] = []
  for (const item of items) {
    if (item.type === 'hole') return undefined
    if (item.type !== 'records') continue

    for (const record of item.records) {
      if (record !== undefined) records.push(record)
    }
  }
  return records
}

type RecordCodec<Durable> = Pick<Codec<unknown, Durable>, 'record' | 'readRecord'>

/** Extends a codec with the journal's empty checkpoints. A flag before each record says whether it has contents. */
export function withOptionalRecords<Durable>(codec: RecordCodec<Durable>): RecordCodec<Durable | undefined> {
  return {
    record: (record, out) => {
      out.flag(record !== undefined)
      if (record !== undefined) codec.record(record, out)
    },
    readRecord: (input) => (input.flag() ? codec.readRecord(input) : undefined),
  }
}
