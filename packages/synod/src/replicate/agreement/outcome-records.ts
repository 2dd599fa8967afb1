/**
 * The format of the file in which a member remembers the outcomes of the commands that a restart may replay. The file
 * covers one range of commands, and lists only those that were _rejected_, because the user's code threw an error. All
 * others in the range were applied. After a magic string and a version, it has these records:
 *
 *     HeadRecord, RejectionRecord, RejectionRecord, ..., ProgressRecord
 *
 * A record is a checksum, a length and a JSON text. Its checksum also covers all earlier records, so a reader notices a
 * mix of old and new bytes after a power loss, and keeps only the records before it.
 *
 * @module
 */
import { encodeUtf8, Malformed, Reader, type Halt, type Index, type Ports, type Writer } from '../../core/index.ts'
import { hasFields, parseStored, type CodeSums, type Thrown } from '../../machine/index.ts'

export const fileName = 'outcomes'
const magic = encodeUtf8('SYNODOUT')
const version = 1
/** The checksum and the length before a record's JSON text. */
const recordHeaderBytes = 8

/**
 * Commands are numbered in order, and the file covers those above the number `after`. `disk` is the ID of the member to
 * which the outcomes belong. `code` has checksums of the user's code that has last applied new commands here.
 */
type HeadRecord = { readonly disk: string; readonly after: number; readonly code?: CodeSums | undefined }
/** One rejected command, with the error that `apply` has thrown. */
type RejectionRecord = { readonly command: number } & Omit<Thrown, 'type'>
/**
 * The file covers the commands up to the number `through`.
 *
 * The members vote on rejected commands. `overruled` is a command on which the majority has chosen the opposite of this
 * member's outcome. `overruledAt` is the log index at which the member last had to give up its state, for example for
 * that reason. Each is 0 if there is none.
 */
type ProgressRecord = { readonly through: number; readonly overruled: number; readonly overruledAt: Index }
/** Records have no tag, so their types are told apart by their fields. */
export type FileRecord = HeadRecord | RejectionRecord | ProgressRecord

export function writeFileHeader(out: Writer): void {
  out.raw(magic)
  out.u32(version)
}

/** Appends a record, and returns its checksum. `previousChecksum` is that of the record before it, or else 0. */
export function writeRecord(
  out: Writer,
  record: FileRecord,
  previousChecksum: number,
  ports: Pick<Ports, 'checksum'>,
): number {
  // The checksum is written as 0 first, and filled in once the text has been written.
  const start = out.length
  out.u32(0)
  out.text(JSON.stringify(record))
  const checksum = ports.checksum(out.control, previousChecksum, start + recordHeaderBytes, out.length)
  out.view.setUint32(start, checksum, /* littleEndian */ true)
  return checksum
}

/**
 * Passes each record of a file to `onRecord`. Throws `Malformed` at the first damage, after the records before it.
 * Returns a `Halt` if the file has an unsupported version.
 */
export function readRecords(
  bytes: Uint8Array,
  ports: Pick<Ports, 'checksum'>,
  onRecord: (record: FileRecord) => void,
): Halt | undefined {
  const input = new Reader(bytes)
  if (!input.skip(magic)) throw new Malformed('it does not begin with SYNODOUT')
  const foundVersion = input.u32()

  let checksum = 0
  for (;;) {
    const expected = input.u32()
    const body = input.bytes()
    checksum = ports.checksum(body, checksum)
    // A stretch of zeros reads as an empty record, and at the start of the file its checksum would match.
    if (checksum !== expected || body.length === 0) throw new Malformed('a record has the wrong checksum')
    // The version is checked after the checksum, so that a damaged file is not mistaken for one of another release.
    if (foundVersion !== version) {
      const message = `the file ${fileName} has version ${foundVersion}, but this release supports version ${version}`
      return { code: 'incompatible', message }
    }

    const record = parseRecord(body)
    onRecord(record)
    const isLast = 'through' in record
    if (isLast) return undefined
  }
}

function parseRecord(body: Uint8Array): FileRecord {
  const record = parseStored(body)
  const isKnown =
    hasFields(record, { disk: 'string', after: 'number' }) ||
    hasFields(record, { command: 'number', name: 'string', message: 'string' }) ||
    hasFields(record, { through: 'number', overruled: 'number', overruledAt: 'number' })
  if (!isKnown) throw new Malformed('a record has an unknown type')
  return record as FileRecord
}
