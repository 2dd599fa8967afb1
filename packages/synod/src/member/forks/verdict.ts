/**
 * The file `forked`, which keeps a member stopped once its history is known to differ from the cluster's. It is text:
 * a line that names the directory, and the reason for the halt.
 */
import { decodeUtf8, encodeUtf8, type Disk, type DiskError, type Halt } from '../../core/index.ts'
import { waitOrThrow, type Task } from '../base/task.ts'
import type { Owner } from '../disk/directory.ts'

const verdictFile = 'forked'
const verdictBytesMax = 4096

function firstLine({ cluster, diskId }: Owner): string {
  return `cluster ${cluster}, disk ${diskId}\n`
}

/**
 * The member halts in the same tick, before its journal gets any entry of the other history, so it cannot wait for a
 * sync. If a power failure loses the file, the next handshakes find the fork again.
 */
export function writeVerdict(disk: Disk, owner: Owner, reason: string): DiskError | undefined {
  return disk.write(verdictFile, 0, encodeUtf8(`${firstLine(owner)}${reason}\n`))
}

/** `names` lists the directory's files. A verdict with another owner was left behind by an earlier release. */
export function* readVerdict(disk: Disk, names: readonly string[], owner: Owner): Task<Halt | undefined> {
  if (!names.includes(verdictFile)) return undefined

  const bytes = yield* waitOrThrow<Uint8Array>((done) => disk.read(verdictFile, 0, verdictBytesMax, done))
  const text = decodeUtf8(bytes)
  if (!text.startsWith(firstLine(owner))) return undefined

  const [, reason = ''] = text.split('\n')
  return { code: 'forked', message: reason }
}
