import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import { engines, neverStarted, type Engine } from 'synod/internal/assembly'
import { defaultEngine, isEngineName } from 'synod/internal/assembly/names'
import type { Scan } from 'synod/internal/journal'
import { Directory, NothingToSalvage, salvageMember, scanJournal, type Salvaged } from 'synod/internal/member'
import { nativeChecksum as checksum, nativeDigest, ReadOnlyDisk } from 'synod/internal/runtime'
import { messageOf } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { ok, problem, unknown, warning, type Finding } from './finding.ts'

const rescueAdvice =
  'restore a backup, or save what is left with `synod snapshot save FILE --data-dir DIR --skip-damaged`'
const rejoinAdvice = `if the other members have a quorum, remove this member, delete the directory, and add the member again. Otherwise ${rescueAdvice}`
const replaceAdvice = 'add a member with a new key, then remove this one (docs/operate/pbft.md)'
const repairAdvice = `check the disk, and start the member: its peers repair it, and until then it neither votes nor serves. Without peers, ${rescueAdvice}`

/**
 * For `synod doctor`: verifies the journal, the snapshot and the metadata that the member's next start will read.
 * `owner` is the process that uses them, if any.
 */
export async function checkStoredData(
  { path, owner }: { readonly path: string; readonly owner: number | undefined },
  engineName: string,
): Promise<Finding[]> {
  const names = readdirSync(path)
  const segments = names.filter((name) => /^journal-\d+$/.test(name))
  // A running member may just have removed a file.
  const sizes = segments.map((name) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0)
  const totalBytes = sizes.reduce((sum, bytes) => sum + bytes, 0)
  const summary = `${segments.length} ${segments.length === 1 ? 'file' : 'files'}, ${size(totalBytes)}`
  if (owner !== undefined)
    return [unknown('journal', `${summary}; not verified, because a running member is writing to it`)]

  const engine = engines[isEngineName(engineName) ? engineName : defaultEngine]
  const disk = new ReadOnlyDisk(path)
  try {
    const { codec } = engine
    const scan = await new Promise<Scan<unknown> | Error>((done) => scanJournal({ disk, codec, checksum }, names, done))
    if (isError(scan)) throw scan

    const { damage, snapshotIndex } = await verifyLog(disk, engine, names)
    // `damage` has one sentence for each loss, and only its first words say whether it is about the journal.
    const journalDamage = damage.find((text) => text.startsWith('the journal'))
    const snapshotDamage = damage.find((text) => !text.startsWith('the journal'))
    return [
      ...(await checkMetadata(disk)),
      checkJournal(scan, summary, journalDamage),
      ...checkSnapshot(snapshotIndex, snapshotDamage),
    ]
  } catch (error) {
    return [
      problem(
        'journal',
        `${summary}; ${messageOf(error)}`,
        engine.faultModel.isByzantine ? replaceAdvice : rejoinAdvice,
      ),
    ]
  }
}

/**
 * Reads the log and its snapshot as a salvage would, and so verifies their checksums. The snapshot's contents are
 * discarded. In the result, a `snapshotIndex` of 0 means that there is no snapshot.
 */
async function verifyLog(
  disk: ReadOnlyDisk,
  { codec, create }: Engine,
  names: readonly string[],
): Promise<Pick<Salvaged, 'damage' | 'snapshotIndex'>> {
  const sink = { write: (): void => undefined, finish: (): void => undefined }
  // A member that uses `sqlite()` has a database in place of a snapshot. It is not opened here, and the index Infinity
  // says that it covers every entry, so that the missing snapshot does not count as damage.
  const stored = names.includes('state.sqlite') ? { index: Infinity } : undefined
  const parts = neverStarted({ digest: nativeDigest })
  const outcome = await new Promise<Salvaged | Error>((done) =>
    salvageMember({ disk, checksum, codec, stored, install: () => sink, engine: (env) => create(env, parts) }, done),
  )

  if (outcome instanceof NothingToSalvage) return { damage: outcome.damage, snapshotIndex: 0 }
  if (isError(outcome)) throw outcome
  return { damage: outcome.damage, snapshotIndex: stored === undefined ? outcome.snapshotIndex : 0 }
}

/** Reports damage to the small files that hold the peers' addresses and count the member's starts ("openings"). */
async function checkMetadata(disk: ReadOnlyDisk): Promise<Finding[]> {
  const directory = new Directory(disk, checksum)
  const peers = await new Promise((done) => directory.readPeers(done))
  const openings = await new Promise((done) => directory.readOpenings(done))
  const errors = [peers, openings].filter((outcome) => isError(outcome))
  return errors.map(({ message }) => problem('identity', message, 'follow the advice in this message'))
}

/**
 * `summary` gives the number and size of the files. `loss` is set if the log needs something that the journal lacks.
 */
function checkJournal(scan: Scan<unknown>, summary: string, loss: string | undefined): Finding {
  const unreadable = scan.unreadable.map(({ file, from, to }) => `${file} from ${from} to ${to}`).join(', ')
  if (unreadable !== '') {
    const finding = loss === undefined ? warning : problem
    return finding(
      'journal',
      `${summary}; the disk cannot read ${unreadable}`,
      'replace the disk. If the other members have a quorum, start this one: its peers repair it, and until then it neither votes nor serves. Or remove it and add it again on the new disk. Without peers, restore it from a backup',
    )
  }

  // A hole is a range that was synced, but whose records are now damaged.
  const holes = scan.items.filter(({ type }) => type === 'hole').length
  const ranges = `${holes} synced ${holes === 1 ? 'range' : 'ranges'} cannot be read`
  if (loss !== undefined) {
    const isLossInMiddle = holes > 0 && scan.lostEnd === undefined
    return problem('journal', `${summary}; ${isLossInMiddle ? ranges : loss}`, repairAdvice)
  }
  if (holes > 0)
    return warning(
      'journal',
      `${summary}; ${ranges}`,
      'the log is complete without that data. This is expected after a repair; otherwise check the disk',
    )
  const torn = scan.torn > 0 ? `; the last ${scan.torn} bytes are an unacknowledged write torn by a crash` : ''
  return ok('journal', `${summary}, intact${torn}`)
}

/** `index` is 0 if there is no snapshot. */
function checkSnapshot(index: number, damage: string | undefined): Finding[] {
  if (damage !== undefined) return [problem('snapshot', damage, repairAdvice)]
  return index === 0 ? [] : [ok('snapshot', `at index ${index}, intact`)]
}
