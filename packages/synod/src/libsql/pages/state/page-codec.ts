/**
 * Encodes the pages that a transaction has changed, as differences from their earlier content. The formats reference
 * describes the bytes.
 *
 * @module
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { Malformed } from '../../../core/index.ts'
import { pageBytes } from '../file/page.ts'
import { findContent, findDifferences, type DifferenceSink } from './page-diff.ts'

/** A transaction that changes more pages is _large_, and has several parts. Any other has one, inside its run. */
export const smallPagesMax = 1024
export const pagesPerPart = 256

/** What each part says about its transaction. */
export interface PartHeader {
  /** The size of the database afterward. */
  readonly pageCount: number
  /** The checksum of the database afterward. It is 0 in all parts but the last. */
  readonly sum: number
  /** Whether connections must load the schema and the statistics again. */
  readonly changesSchema: boolean
}

/** A `changed` page has differences from its earlier content, and a `new` one from zeros. */
export type PageKind = 'changed' | 'new' | 'removed'
const kinds: readonly PageKind[] = ['changed', 'new', 'removed']

const flags = { changesSchema: 1, isDeflated: 2 }
const headerBytes = 9

/** Compressing fewer bytes gains little, and compressing more would take longer than sending them. */
const deflated = { bytesMin: 1024, bytesMax: 65_536 }

/** A page never needs more than its own size and a few numbers, but the margin costs nothing. */
const encodedPageBytesMax = pageBytes + 1024

/** Collects the pages of one part. */
export class PartEncoder implements DifferenceSink {
  private readonly out = new Uint8Array(headerBytes + smallPagesMax * encodedPageBytesMax)
  private length = headerBytes
  /** Where the last range of the current page has ended. */
  private position = 0

  addRemoved(page: number): void {
    this.addKind(page, 'removed')
  }

  /** Without `before`, the page is encoded whole. */
  add(page: number, before: Uint8Array | undefined, after: Uint8Array): void {
    this.addKind(page, before === undefined ? 'new' : 'changed')
    this.position = 0

    if (before === undefined) findContent(after, this)
    else findDifferences(before, after, this)
    this.addNumber(0)
  }

  literal(image: Uint8Array, start: number, end: number): void {
    this.addRange(start, end, false)

    copyBytes(image, start, end - start, this.out, this.length)
    this.length += end - start
  }

  moved(start: number, end: number, source: number): void {
    this.addRange(start, end, true)
    this.addNumber(source)
  }

  private addRange(start: number, end: number, isMoved: boolean): void {
    this.addNumber(2 * (end - start) + (isMoved ? 1 : 0))
    this.addNumber(start - this.position)
    this.position = end
  }

  private addKind(page: number, kind: PageKind): void {
    this.addNumber(4 * page + kinds.indexOf(kind))
  }

  /** Writes seven bits in each byte, the lowest first. The high bit says that another byte follows. */
  private addNumber(value: number): void {
    let rest = value
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.out[this.length++] = 0x80 | (rest % 0x80)
    this.out[this.length++] = rest
  }

  /** Returns the part, and begins the next. */
  finish({ pageCount, sum, changesSchema }: PartHeader, mayDeflate: boolean): Uint8Array {
    const plain = this.out.subarray(headerBytes, this.length)
    this.length = headerBytes

    const isWorthTrying = mayDeflate && plain.length >= deflated.bytesMin && plain.length <= deflated.bytesMax
    const packed = isWorthTrying ? deflateRawSync(plain, { level: 1, chunkSize: plain.length }) : plain
    const isDeflated = packed.length < plain.length
    const body = isDeflated ? packed : plain

    const part = Buffer.allocUnsafe(headerBytes + body.length)
    part[0] = (changesSchema ? flags.changesSchema : 0) | (isDeflated ? flags.isDeflated : 0)
    part.writeUInt32LE(pageCount, 1)
    part.writeUInt32LE(sum, 5)
    part.set(body, headerBytes)
    return part
  }
}

/** The page that is being patched, and behind it its earlier content. Copying within one array needs no views. */
const workspace = new Uint8Array(2 * pageBytes)
const patched = workspace.subarray(0, pageBytes)

/** Reads the pages of one part in order. Its methods throw `Malformed`. */
export class PartDecoder {
  readonly header: PartHeader
  /** The page that `next` has reached. */
  page = 0
  kind: PageKind = 'removed'
  private readonly body: Uint8Array
  private at = 0

  constructor(part: Uint8Array) {
    if (part.length < headerBytes) throw new Malformed('the pages of a transaction have no header')

    const view = new DataView(part.buffer, part.byteOffset, headerBytes)
    const given = view.getUint8(0)
    const changesSchema = (given & flags.changesSchema) !== 0
    this.header = { pageCount: view.getUint32(1, true), sum: view.getUint32(5, true), changesSchema }

    const body = part.subarray(headerBytes)
    this.body = (given & flags.isDeflated) === 0 ? body : inflate(body)
  }

  /** Goes to the next page, or returns false at the end. Unless that page is removed, `patch` must follow. */
  next(): boolean {
    if (this.at === this.body.length) return false

    const number = this.readNumber()
    const kind = kinds[number % 4]
    this.page = Math.floor(number / 4)
    const lastPage = kind === 'removed' ? 2 ** 32 - 1 : this.header.pageCount
    if (kind === undefined || this.page === 0 || this.page > lastPage)
      throw new Malformed('a page of a transaction has an invalid number')

    this.kind = kind
    return true
  }

  /** Turns the page's earlier content into its new one. For a `new` page, `image` may hold anything. */
  patch(image: Uint8Array): void {
    const { body } = this
    if (this.kind === 'new') image.fill(0)
    workspace.set(image)
    workspace.set(image, pageBytes)

    let position = 0
    for (let mark = this.readNumber(); mark !== 0; mark = this.readNumber()) {
      const length = Math.floor(mark / 2)
      const isMoved = mark % 2 === 1
      position += this.readNumber()

      const sourceBytes = isMoved ? pageBytes : body.length
      const start = isMoved ? this.readNumber() : this.at
      if (position + length > pageBytes || start + length > sourceBytes)
        throw new Malformed('a range of a transaction lies outside its page')

      if (isMoved) {
        workspace.copyWithin(position, pageBytes + start, pageBytes + start + length)
      } else {
        copyBytes(body, start, length, workspace, position)
        this.at += length
      }
      position += length
    }
    image.set(patched)
  }

  private readNumber(): number {
    let value = 0
    for (let factor = 1; factor <= 2 ** 28; factor *= 0x80) {
      const byte = this.body[this.at++]
      if (byte === undefined) break

      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
    throw new Malformed('the pages of a transaction are truncated')
  }
}

function inflate(body: Uint8Array): Uint8Array {
  try {
    return inflateRawSync(body, { maxOutputLength: deflated.bytesMax })
  } catch (cause) {
    throw new Malformed('the pages of a transaction cannot be decompressed', { cause })
  }
}

/** For a few bytes, a loop is faster than creating a view. */
function copyBytes(from: Uint8Array, start: number, length: number, to: Uint8Array, position: number): void {
  if (length > 48) to.set(from.subarray(start, start + length), position)
  else for (let at = 0; at < length; at++) to[position + at] = from[start + at] as number
}
