import type { Reader, Writer } from './codec.ts'
import type { Watermark } from './ports.ts'

// The encoding of a `Watermark`, which says how far a member has synced its journal. A member's peers remember its
// latest watermark. From that, the member can tell if it was started on an older copy of its data directory.
//
// - `diskId` identifies the data directory.
// - `epoch` counts the member's starts, and `run` is a random number that is drawn at each start.
// - `position` is how far the journal was synced.

/** The placeholder for a member that has not sent a watermark yet. No data directory has its empty ID. */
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
