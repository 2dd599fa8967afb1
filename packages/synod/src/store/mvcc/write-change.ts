import type { Writer } from '../../core/index.ts'
import type { LogReader } from './revisions.ts'

/** Writes all 64 bits of an ID. */
export function writeId(out: Writer, id: bigint): void {
  // Most keys have no lease, and arithmetic on a bigint allocates.
  if (id === 0n) {
    // This writes eight zero bytes, as the two calls below would.
    out.u53(0)
    return
  }

  out.u32(Number(BigInt.asUintN(32, id)))
  out.u32(Number(BigInt.asUintN(32, id >> 32n)))
}

/** Writes the reader's current change, as the body of a snapshot's revision part. */
export function writeChange(out: Writer, { page, place }: LogReader): void {
  out.u53(page.modRevision(place))
  out.u32(page.position(place))
  out.u53(page.createRevision(place))
  out.u53(page.version(place))
  writeId(out, page.lease(place))
  out.bytes(page.keyView(place))
  out.bytes(page.value(place))
}
