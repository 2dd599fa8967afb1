import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { isError } from 'synod/internal/core'
import { engines } from 'synod/internal/assembly'
import { defaultEngine, isEngineName } from 'synod/internal/assembly/names'
import type { Scan } from 'synod/internal/journal'
import { Directory, scanJournal } from 'synod/internal/member'
import { nativeChecksum as checksum, ReadOnlyDisk } from 'synod/internal/runtime'
import { messageOf } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { ok, problem, unknown, warning, type Finding } from './finding.ts'
import { verifyLog } from './verify-log.ts'

// A member stores its log in the files of a "journal", and older entries in a snapshot. The advice depends on the
// damage: peers can repair missing records, but a member whose files cannot be read at all must be replaced.

/** The last resort, if the cluster has no quorum without this member. */
const rescueAdvice =
  'restore a backup, or save what is left with `synod snapshot save FILE --data-dir DIR --skip-damaged`'
const rejoinAdvice = `if the other members have a quorum, remove this member, delete the directory, and add the member again. Otherwise ${rescueAdvice}`
const replacePbftMemberAdvice = 'add a member with a new key, then remove this one (docs/operate/pbft.md)'
const repairAdvice = `check the disk, and start the member: its peers repair it, and until then it neither votes nor serves. Without peers, ${rescueAdvice}`

/**
 * For `synod doctor`: verifies the journal, the snapshot and the metadata that the member's next start will read.
 * `owner` is the ID of the process that uses the directory, if any. `engineName` is the protocol that wrote it.
 */
export async function checkStoredData(
  { path, owner }: { readonly path: string; readonly owner: number | undefined },
  engineName: string,
): Promise<Finding[]> {
  const names = readdirSync(path)
  const summary = summarizeJournal(path, names)
  if (owner !== undefined)
    return [unknown('journal', `${summary}; not verified, because a running member is writing to it`)]

  const engine = engines[isEngineName(engineName) ? engineName : defaultEngine]
  const disk = new ReadOnlyDisk(path)
  try {
    // First, read the journal's bytes. This finds the damaged ranges, but not whether the member still needs them.
    const { codec } = engine
    const scan = await new Promise<Scan<unknown> | Error>((done) => scanJournal({ disk, codec, checksum }, names, done))
    if (isError(scan)) throw scan

    // Second, rebuild the log from the snapshot and the journal. This finds the "losses": data that the member needs,
    // but lacks. Each is a sentence, and only its first words say whether it is about the journal.
    const { damage: losses, snapshotIndex } = await verifyLog(disk, engine, names)
    const journalLoss = losses.find((text) => text.startsWith('the journal'))
    const snapshotLoss = losses.find((text) => !text.startsWith('the journal'))
    return [
      ...(await checkMetadata(disk)),
      checkJournal(scan, summary, journalLoss),
      ...checkSnapshot(snapshotIndex, snapshotLoss),
    ]
  } catch (error) {
    const advice = engine.faultModel.isByzantine ? replacePbftMemberAdvice : rejoinAdvice
    return [problem('journal', `${summary}; ${messageOf(error)}`, advice)]
  }
}

/** The number and total size of the journal's files, such as "2 files, 128.0 MiB". */
function summarizeJournal(path: string, names: readonly string[]): string {
  const segments = names.filter((name) => /^journal-\d+$/.test(name))
  // A running member may just have removed a file.
  const sizes = segments.map((name) => statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0)
  const totalBytes = sizes.reduce((sum, bytes) => sum + bytes, 0)
  return `${segments.length} ${segments.length === 1 ? 'file' : 'files'}, ${size(totalBytes)}`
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
 * Judges the journal. `summary` gives the number and size of its files. `loss` describes missing records that the
 * member still needs, if there are any. Damage with such a loss is a problem, and damage without one only a warning.
 */
function checkJournal(scan: Scan<unknown>, summary: string, loss: string | undefined): Finding {
  // First, the ranges of bytes for which the disk itself returned an error.
  const unreadable = scan.unreadable.map(({ file, from, to }) => `${file} from ${from} to ${to}`).join(', ')
  if (unreadable !== '') {
    const finding = loss === undefined ? warning : problem
    return finding(
      'journal',
      `${summary}; the disk cannot read ${unreadable}`,
      'replace the disk. If the other members have a quorum, start this one: its peers repair it, and until then it neither votes nor serves. Or remove it and add it again on the new disk. Without peers, restore it from a backup',
    )
  }

  // Second, the "holes": ranges that were once synced to disk, but whose records are now damaged.
  const holes = scan.items.filter(({ type }) => type === 'hole').length
  const ranges = `${holes} synced ${holes === 1 ? 'range' : 'ranges'} cannot be read`
  if (loss !== undefined) {
    // `lostEnd` is set if the journal's files end too early. Otherwise the loss comes from the holes, and their number
    // tells the user more than the text of `loss` does.
    const isLossInMiddle = holes > 0 && scan.lostEnd === undefined
    return problem('journal', `${summary}; ${isLossInMiddle ? ranges : loss}`, repairAdvice)
  }
  if (holes > 0)
    return warning(
      'journal',
      `${summary}; ${ranges}`,
      'the log is complete without that data. This is expected after a repair; otherwise check the disk',
    )

  // An incomplete last write is normal after a crash. It was never acknowledged, so nothing is lost.
  const torn = scan.torn > 0 ? `; the last ${scan.torn} bytes are an unacknowledged write torn by a crash` : ''
  return ok('journal', `${summary}, intact${torn}`)
}

/** `index` is 0 if there is no snapshot. */
function checkSnapshot(index: number, loss: string | undefined): Finding[] {
  if (loss !== undefined) return [problem('snapshot', loss, repairAdvice)]
  return index === 0 ? [] : [ok('snapshot', `at index ${index}, intact`)]
}
