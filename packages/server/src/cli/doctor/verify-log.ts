import { isError } from 'synod/internal/core'
import { neverStarted, type Engine } from 'synod/internal/assembly'
import { NothingToSalvage, salvageMember, type Salvaged } from 'synod/internal/member'
import { nativeChecksum as checksum, nativeDigest, type ReadOnlyDisk } from 'synod/internal/runtime'

// For `synod doctor`: finds out whether a stopped member's journal and snapshot have all the data that it needs.

/**
 * Verifies the checksums of the log and its snapshot. It borrows `salvageMember`, the code that rescues data from a
 * stopped member, because that reads everything and lists what is damaged. In the result, a `snapshotIndex` of 0 means
 * that there is no snapshot. `fileNames` lists the files in the member's data directory.
 */
export async function verifyLog(
  disk: ReadOnlyDisk,
  { codec, create: createProtocol }: Engine,
  fileNames: readonly string[],
): Promise<Pick<Salvaged, 'damage' | 'snapshotIndex'>> {
  // The snapshot is read only for its checksums, so its contents are discarded.
  const sink = { write: (): void => undefined, finish: (): void => undefined }
  // An application that keeps its state in SQLite has a database instead of a snapshot. The database is not opened
  // here. We claim that it holds all entries, so that the absence of a snapshot does not count as damage.
  const database = fileNames.includes('state.sqlite') ? { index: Infinity } : undefined
  // The protocol is created only to interpret the journal's records. It never runs, so it gets placeholder parts.
  const parts = neverStarted({ digest: nativeDigest })

  const outcome = await new Promise<Salvaged | Error>((done) =>
    salvageMember(
      { disk, checksum, codec, stored: database, install: () => sink, engine: (env) => createProtocol(env, parts) },
      done,
    ),
  )

  if (outcome instanceof NothingToSalvage) return { damage: outcome.damage, snapshotIndex: 0 }
  if (isError(outcome)) throw outcome
  return { damage: outcome.damage, snapshotIndex: database === undefined ? outcome.snapshotIndex : 0 }
}
