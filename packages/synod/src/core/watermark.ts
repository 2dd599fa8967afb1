import type { Reader, Writer } from './codec.ts'
import type { Watermark } from './ports.ts'

// The encoding of a `Watermark`, which says how far a member had synced its journal. Its peers remember the latest one,
// so that the member can tell when it was started on an older copy of its data directory.

/** Stands for a member from which nothing was heard. It matches no disk. */
export const noWatermark: Watermark = { diskId: '', epoch: 0, run: 0, position: 0 }

export function writeWatermark({ diskId, epoch, run, position }: Watermark, out: Writer): void {
  out.text(diskId)
  out.u32(epoch)
  out.u32(run)
  out.u53(position)
}

export function readWatermark(input: Reader): Watermark {
  return { diskId: input.text(), epoch: input.u32(), run: input.u32(), position: input.u53() }
}
