import type { Writer } from '../../core/index.ts'
import type { LogReader } from './revisions.ts'

/** Writes a 64-bit ID, such as that of a lease, with the low half first. */
export function writeId(out: Writer, id: bigint): void {
  // This is a shortcut for the usual case of a key without a lease, because arithmetic on a bigint allocates memory.
  if (id === 0n) {
    // A `u53` takes eight bytes, so the output is the same as below.
    out.u53(0)
    return
  }

  out.u32(Number(BigInt.asUintN(32, id)))
  out.u32(Number(BigInt.asUintN(32, id >> 32n)))
}

/**
 * Encodes the change (a put or a deletion) at which the reader stands. Snapshots and the state hash both use this
 * encoding.
 *
 * `place` identifies the change in the revision log, and `page` is the part of the log that has it. The change's
 * `position` orders it among the changes of the same revision.
 */
export function writeChange(out: Writer, { page, place }: LogReader): void {
  out.u53(page.modRevision(place))
  out.u32(page.position(place))
  out.u53(page.createRevision(place))
  out.u53(page.version(place))
  writeId(out, page.lease(place))
  out.bytes(page.keyView(place))
  out.bytes(page.value(place))
}
