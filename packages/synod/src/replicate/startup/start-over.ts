/**
 * The step of a member's start that keeps a new cluster from hiding the data in its archive, and restores that data on
 * request. It runs only when a directory is about to become an initial member.
 *
 * @module
 */
import { dirname, join } from 'node:path'
import { createDirectory } from '../../runtime/index.ts'
import { Wait, type Obstacle, type StartWaits } from '../../runtime/start-waits.ts'
import { restoredHeadIn } from '../backup/archive-check.ts'
import { writeBackup } from '../backup/backup-file.ts'
import { dataFilesIn, importOnce } from '../backup/import-once.ts'
import type { FoundingMark } from '../joining/founding-mark.ts'
import type { ReplicateOptions } from '../options.ts'
import type { ArchiveOptions } from '../archive/options.ts'
import { listParents } from '../archive/parents.ts'
import { openStore } from '../archive/stores/open-store.ts'
import { StoreError, type ArchiveStore, type StoreCallOptions } from '../archive/stores/store.ts'
import { aliveIn, choicesText, chooseLineage, readFamily, withData, type Lineage } from '../archive/restore/family.ts'
import {
  checkSeparate,
  checkUnused,
  lineageToRestore,
  reasonToWait,
  restoreTogether,
  type Founder,
} from '../archive/restore/founding-state.ts'
import { newerWritesIn } from '../archive/restore/newer-writes.ts'
import { readRestoreOption, type RestoreRequest } from '../archive/restore/option.ts'
import { pointText } from '../archive/restore/points.ts'
import { progressText, type Progress, type ReplayMachine } from '../archive/restore/replay.ts'
import { surveyLineage } from '../archive/restore/survey.ts'
import { passedOverLineages, restoreWarnings } from '../archive/restore/warnings.ts'

type Options = Omit<ReplicateOptions<unknown, never, unknown, unknown, unknown>, 'perform'>

/** The time between two log messages about a long restore. */
const progressPeriodMs = 10_000

/** Returns whether it has restored the archive into the directory. Throws if the cluster must not start. */
export async function startOverArchive(
  options: Options,
  archive: ArchiveOptions,
  waits: StartWaits,
  foundingMark?: FoundingMark,
): Promise<boolean> {
  const { log, signal } = waits
  const request = readRestoreOption(archive.restore)
  const store = await openStore(archive.url, archive)
  const source = request?.from === undefined ? store : await openStore(request.from, archive)
  const pauses = new Pauses(waits)

  try {
    const choose = source === store ? chooseOwnLineage : chooseOtherLineage
    const { family, chosen, lineages } = await pauses.untilAvailable(async () =>
      choose({ store, source, request, signal }, pauses),
    )
    for (const warning of passedOverLineages(family, chosen)) log.warn(warning)

    if (chosen === undefined || request === undefined) {
      // A mistyped prefix looks like an empty archive, and the default logger shows only warnings.
      if (request !== undefined) log.warn(nothingRestoredText(store))
      log.info('the archive is empty', { archive: store.url })
      return false
    }

    const lineage = chosen.name
    const others = aliveIn(family).filter((other) => other !== chosen)
    if (others.length > 0) log.warn(`restoring lineage ${lineage}, without the writes of ${choicesText(others)}`)

    const restoration = { options, store, source, lineage, lineages, request, waits, pauses }
    await pauses.untilAvailable(async () => fillDirectory(restoration, foundingMark))
    return true
  } finally {
    pauses.end()
  }
}

interface Archives extends StoreCallOptions {
  /** The archive to which the new cluster will write. */
  readonly store: ArchiveStore
  /** The archive that is restored. It is the same, unless the request has `from`. */
  readonly source: ArchiveStore
  readonly request: RestoreRequest | undefined
}

interface Choice extends Pick<Founder, 'lineages'> {
  /** The lineages of the source. */
  readonly family: readonly Lineage[]
  readonly chosen: Lineage | undefined
}

async function chooseOwnLineage({ store, request, signal }: Archives, pauses: Pauses): Promise<Choice> {
  for (;;) {
    const family = await readFamily(store, { signal })
    const chosen = await lineageToRestore(store, family, request, { signal })

    const reason = chosen && (await reasonToWait(store, family, { signal }))
    if (reason === undefined) return { family, chosen, lineages: withData(family).map(({ name }) => name) }
    await pauses.pause({ reason, limit: Infinity, warnAfter: 0, period: 2000 })
  }
}

async function chooseOtherLineage({ store, source, request, signal }: Archives): Promise<Choice> {
  checkSeparate(store, source)
  checkUnused(store, await readFamily(store, { signal }))

  const family = await readFamily(source, { signal })
  const chosen = chooseLineage(source, family, request?.lineage, '`archive.restore.lineage`')

  // The lineages of earlier copies were deleted, but the records of their parents show that those restores are over.
  const earlierCopies = await listParents(store, { signal })
  return { family, chosen, lineages: [...earlierCopies.keys()] }
}

/** Throws if the archive has writes that a directory from an import or a restore may lack. */
export async function checkFilledDirectory(data: string, archive: ArchiveOptions, waits: StartWaits): Promise<void> {
  const store = await openStore(archive.url, archive)
  const acceptance =
    'empty the directory, and fill it again with `synod replicate import --accept-loss`, or with the setting `acceptLoss` of restoreFromBackup()'
  const head = await restoredHeadIn(data)
  const pauses = new Pauses(waits)

  try {
    const look = async (): Promise<string | undefined> => newerWritesIn(store, head, { signal: waits.signal })
    const newerWrites = await pauses.untilAvailable(look, `. To start without this check, ${acceptance}`)
    if (newerWrites === undefined) return

    const problem = `this member would begin a new cluster from the import or the backup in ${data}, but ${newerWrites}`
    throw new Error(`${problem}. To give up the archive's data, ${acceptance}`)
  } finally {
    pauses.end()
  }
}

function nothingRestoredText({ url }: ArchiveStore): string {
  return (
    `nothing was restored, because the archive ${url} is empty. If it should have data, stop all members, correct ` +
    '`archive.url`, and start them with empty directories'
  )
}

interface Restoration extends Pick<Archives, 'store' | 'source'> {
  readonly options: Options
  readonly lineage: string
  readonly lineages: readonly string[]
  readonly request: RestoreRequest
  readonly waits: StartWaits
  readonly pauses: Pauses
}

async function fillDirectory(restoration: Restoration, foundingMark: FoundingMark): Promise<void> {
  const { options, waits } = restoration

  // The directory may hold other files, such as the one in `url`. Those with the names of a member's own are refused.
  createDirectory(options.data)
  const files = (await dataFilesIn(options.data)).map((name) => join(options.data, name))
  await importOnce(
    options,
    { files, foundingMark, writeBackup: async (file) => writeAgreedState(restoration, file) },
    waits,
  )
}

/** Writes a backup, and returns a text that is equal on the members that have restored the same state. */
async function writeAgreedState(restoration: Restoration, file: string): Promise<string> {
  const { options, store, source, lineage, lineages, request, waits, pauses } = restoration
  const { log, signal } = waits

  const founder: Founder = {
    self: options.node,
    members: Object.keys(options.members),
    store,
    lineages,
    now: Date.now,
    waitFor: async (absent) => pauses.pause(peersObstacle(absent)),
    onAgreed: () => pauses.end(),
  }
  const replayOptions = {
    store: source,
    machineFor: (): ReplayMachine => options.machine,
    directory: join(dirname(file), 'state'),
    signal,
    onProgress: progressLogger(waits),
  }

  const survey = await surveyLineage(source, lineage, { signal })
  pauses.end()
  log.info('restoring the archive', { archive: source.url, lineage })

  const replayed = await restoreTogether(survey, request, founder, replayOptions)
  try {
    await writeBackup(file, async () => replayed.machine.backup(), signal)
  } finally {
    await replayed.close()
  }

  const { point, ownPoint } = replayed
  const until = request.time === undefined ? undefined : { time: request.time }
  for (const warning of restoreWarnings(survey, until, point)) log.warn(warning)
  if (ownPoint.index > point.index)
    log.warn(`the log up to ${pointText(ownPoint)} is left out, because it arrived after the members had agreed`)

  // This is a warning, so that the default logger shows how much was brought back.
  log.warn(`restored lineage ${lineage} of the archive to ${pointText(point)}`)
  return `archive ${lineage} ${point.index}`
}

function peersObstacle(absent: readonly string[]): Obstacle {
  const reason =
    `waiting for ${absent.join(' and ')} to restore the archive too. All members need an empty directory, and the ` +
    'same `archive`'
  return { reason, limit: Infinity, warnAfter: 30_000, period: 500 }
}

function progressLogger({ log }: StartWaits): (progress: Progress) => void {
  let loggedAt = performance.now()

  return (progress) => {
    if (performance.now() - loggedAt < progressPeriodMs) return
    loggedAt = performance.now()
    log.info(`restoring the archive: ${progressText(progress)}`)
  }
}

/** Waits for one obstacle after another, and reports each only once. */
class Pauses {
  private readonly waits: StartWaits
  private wait: Wait | undefined

  constructor(waits: StartWaits) {
    this.waits = waits
  }

  async pause(obstacle: Obstacle): Promise<void> {
    if (this.wait?.obstacle.reason !== obstacle.reason) this.wait = new Wait(obstacle, this.waits)
    await this.wait.pause()
  }

  /** Called when the work resumes. Calls time out during a wait, but not during work, however long it takes. */
  end(): void {
    if (this.wait !== undefined) this.waits.onWait?.(undefined)
    this.wait = undefined
  }

  /** Repeats `work` for as long as the store is unavailable. An archive that cannot be listed may have data. */
  async untilAvailable<Result>(work: () => Promise<Result>, advice = ''): Promise<Result> {
    for (;;) {
      try {
        return await work()
      } catch (error) {
        if (!(error instanceof StoreError && error.code === 'unavailable')) throw error

        const reason = `waiting for the archive, which must be read before a new cluster begins: ${error.message}${advice}`
        await this.pause({ reason, limit: Infinity, warnAfter: 0, period: 1000 })
      }
    }
  }
}
