/**
 * A snapshot of the pages has a header, then every page, and then the file of the staged parts, if there is one. The
 * header is JSON, with its length in front.
 *
 * @module
 */
import { Malformed } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { PageState } from './undo-log.ts'

const formatVersion = 1
const lengthBytes = 4
const textBytesMax = 4096

export function encodeSnapshotHeader({ pageCount, sum, isShared, staging }: PageState): Uint8Array {
  const text = Buffer.from(JSON.stringify({ format: formatVersion, pageCount, sum, isShared, staging }))
  const length = Buffer.alloc(lengthBytes)
  length.writeUInt32LE(text.length)
  return Buffer.concat([length, text])
}

/** Takes the header off a snapshot that arrives in chunks. */
export class SnapshotHeaderReader {
  /** Undefined until the whole header has arrived. */
  header: PageState | undefined
  private received = Buffer.alloc(0)

  /** Returns the part of the chunk that follows the header. Throws `Malformed`. */
  read(chunk: Uint8Array): Uint8Array {
    if (this.header !== undefined) return chunk

    const received = Buffer.concat([this.received, chunk])
    this.received = received
    if (received.length < lengthBytes) return new Uint8Array(0)

    const end = lengthBytes + received.readUInt32LE()
    if (end > textBytesMax) throw notAHeader()
    if (received.length < end) return new Uint8Array(0)

    this.header = parseHeader(received.toString('utf8', lengthBytes, end))
    return received.subarray(end)
  }
}

function parseHeader(text: string): PageState {
  let fields: Partial<PageState> & { readonly format?: unknown }
  try {
    fields = { ...JSON.parse(text) }
  } catch (cause) {
    throw notAHeader(cause)
  }

  const { format, pageCount = 0, sum, isShared, staging } = fields
  if (typeof format === 'number' && format > formatVersion) {
    const message = `the snapshot has pages of format ${format}, but this release supports format ${formatVersion}`
    throw new StorageFailure(message, { code: 'incompatible' })
  }

  const stagingNumbers = staging === undefined ? [] : [staging?.stamp, staging?.parts, staging?.bytes]
  const areCounts = [pageCount, sum, ...stagingNumbers].every(
    (value) => Number.isSafeInteger(value) && Number(value) >= 0,
  )
  if (format !== formatVersion || !areCounts || pageCount === 0 || typeof isShared !== 'boolean') throw notAHeader()
  return { pageCount, sum: Number(sum), isShared, staging }
}

function notAHeader(cause?: unknown): Malformed {
  return new Malformed('the snapshot of the database has an invalid header', { cause })
}
