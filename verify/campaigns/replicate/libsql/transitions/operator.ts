/**
 * What an operator does with the archive while no cluster runs: a restore, and `archive delete`.
 *
 * @module
 */
import { dirname, join } from 'node:path'
import { choose, messageOf, present } from 'synod/internal/core'
import { deleteLineage, signOfUse } from '../../../../../packages/synod/src/replicate/archive/restore/delete-lineage.ts'
import {
  aliveIn,
  readFamily,
  restoreAdvice,
  withData,
} from '../../../../../packages/synod/src/replicate/archive/restore/family.ts'
import {
  lineageToRestore,
  reasonToWait,
  restoreTogether,
  type Founder,
} from '../../../../../packages/synod/src/replicate/archive/restore/founding-state.ts'
import type { RestoreRequest } from '../../../../../packages/synod/src/replicate/archive/restore/option.ts'
import { surveyLineage } from '../../../../../packages/synod/src/replicate/archive/restore/survey.ts'
import type { MemoryStore } from '../../archive/memory-store.ts'
import { StoreError } from '../../../../../packages/synod/src/replicate/archive/stores/store.ts'
import { writeBackup } from '../../../../../packages/synod/src/replicate/backup/backup-file.ts'
import { chance, pick } from 'synod/internal/simulator'
import { lineagesIn, surveyOf } from '../../archive/contents.ts'
import { restoreDatabase } from '../archive.ts'
import { libsqlMachine } from '../../../../../packages/synod/src/libsql/storage/machine.ts'
import { Founding, type Directories } from './directories.ts'
import { lineageInAdvice } from './recovery-checks.ts'
import type { SharedArchive } from './shared-archive.ts'
import { foundingTime, isPrefix, type Ledger, type Site } from './site.ts'

const storeFaultsMax = 3
const attemptsPerMemberMax = 30

/** Ends the attempt of a member that is waiting for its peers. */
class Stopped extends Error {}

/** Restores the archive on all members of a new cluster. Returns the directories, and the ledger that they have. */
export async function restoreArchive(
  site: Site,
  archive: SharedArchive,
  members: readonly string[],
): Promise<{ readonly directories: Directories; readonly ledger: Ledger }> {
  const before = archive.simulated.copy()
  const { request, lineage } = await chooseRequest(site, before)
  site.timeline.note('*', `restores ${lineage} with ${JSON.stringify(request)}`)

  // A straggler in another lineage could change the members' choice, and the operator would have to start over.
  const mayLand = (): boolean => archive.straggler?.key.startsWith(lineage) === true
  disturbStore(site, archive, () => {
    if (mayLand() && chance(site.stream, 0.02)) archive.landStraggler()
  })
  archive.learn({ restore: undefined })

  const restoration = new Restoration(site, archive, request, new Founding(site, members))
  const { index, ...directories } = await restoration.run()
  const { ledger } = await restoreDatabase(archive.simulated.contents, { index }, lineage)
  await checkRestoredPoint(site, { before, archive, lineage, request, ledger })

  const hasWholeLineage = index === surveyOf(archive.simulated.contents, lineage).end?.index
  const isOneHistory = archive.knowledge.isOneHistory && hasWholeLineage
  archive.learn({ isOneHistory, restore: { request, lineages: lineagesIn(archive.simulated.contents) } })

  site.checks.count('clusters that were restored from the archive')
  return { directories: { ...directories, hasTables: ledger.length > 0, requiredIds: [] }, ledger }
}

/** Whether an empty member would wait before it restores into this archive. */
export async function restoreWouldWait(site: Site, archive: SharedArchive): Promise<boolean> {
  archive.handTo({ world: { sleep: async () => undefined, choose: () => 0, timeOfDay: foundingTime(site) } })

  const { store } = archive
  return (await reasonToWait(store, await readFamily(store, {}), {})) !== undefined
}

/** The operator tries `restore: true`, the advice, or a time, and becomes more specific after each refusal. */
async function chooseRequest(
  { stream }: Site,
  store: MemoryStore,
): Promise<{ readonly request: RestoreRequest; readonly lineage: string }> {
  const family = await readFamily(store, {})
  const named = lineageInAdvice(restoreAdvice(family)) ?? pick(stream, aliveIn(family)).name
  const { from, to } = pick(stream, surveyOf(store, named).ranges)

  const newest = { from: undefined, lineage: undefined, time: undefined }
  const time = from.time + choose(stream, to.time - from.time + 1)
  const requests = [newest, { ...newest, lineage: named }, { ...newest, lineage: named, time }]

  const refusals: string[] = []
  for (const request of requests.slice(pick(stream, [0, 0, 1, 1, 2]))) {
    try {
      const chosen = await lineageToRestore(store, family, request, {})
      return { request, lineage: present(chosen, 'the archive has data').name }
    } catch (error) {
      refusals.push(messageOf(error))
    }
  }
  throw new Error(`no restore is accepted: ${refusals.join('; ')}`)
}

interface RestoredPoint {
  /** The archive when the restore began. */
  readonly before: MemoryStore
  readonly archive: SharedArchive
  readonly lineage: string
  readonly request: RestoreRequest
  readonly ledger: Ledger
}

/** The members must agree on the point that one of them alone would restore, unless a late put has moved that. */
async function checkRestoredPoint({ checks, ledgers }: Site, point: RestoredPoint): Promise<void> {
  const { before, archive, lineage, request, ledger } = point
  const target = request.time === undefined ? undefined : { time: request.time }
  const expected = (await restoreDatabase(before, target, lineage)).ledger

  const isRightPoint = archive.hasHadStraggler || ledger.length === expected.length
  const isTrue = isRightPoint && ledgers.some((final) => isPrefix(ledger, final))
  const details = (): string => `the members have agreed on ${ledger.length} entries of ${expected.length}`
  checks.demand('a restore has the state that the cluster had then', isTrue, details)
}

/** Takes the steps of start-over.ts, which itself needs a real store and real time. */
class Restoration {
  private readonly site: Site
  private readonly archive: SharedArchive
  private readonly request: RestoreRequest
  private readonly founding: Founding
  private readonly waiting = new Set<string>()
  private attempts = 0
  private index = 0

  constructor(site: Site, archive: SharedArchive, request: RestoreRequest, founding: Founding) {
    this.site = site
    this.archive = archive
    this.request = request
    this.founding = founding
  }

  async run(): Promise<Pick<Directories, 'cluster' | 'files'> & { readonly index: number }> {
    const { founding, site } = this

    while (founding.unfilled.size > 0) await this.attempt(pick(site.stream, [...founding.unfilled]))
    return { ...(await founding.read()), index: this.index }
  }

  private async attempt(member: string): Promise<void> {
    const { site, archive, request, founding } = this
    const { store } = archive

    const isInTime = ++this.attempts <= attemptsPerMemberMax * founding.members.length
    site.checks.demand('a transition ends after the faults', isInTime, () => `${member} has still not restored`)

    this.waiting.add(member)
    try {
      const family = await readFamily(store, {})
      const chosen = present(await lineageToRestore(store, family, request, {}), 'the archive has data')
      const lineages = withData(family).map(({ name }) => name)
      await founding.fill(member, async (file) => this.writeAgreedState(member, chosen.name, lineages, file))
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof Stopped)) throw error
      site.checks.count('restores that were interrupted')
    }
    this.waiting.delete(member)
  }

  private async writeAgreedState(self: string, lineage: string, lineages: string[], file: string): Promise<string> {
    const { site, request, founding } = this
    const { store } = this.archive

    const founder: Founder = {
      self,
      members: founding.members,
      store,
      lineages,
      now: () => foundingTime(site),
      waitFor: async (absent) => this.startOneOf(absent),
    }
    const options = { store, machineFor: () => libsqlMachine(), directory: join(dirname(file), 'state') }

    const replayed = await restoreTogether(await surveyLineage(store, lineage, {}), request, founder, options)
    try {
      await writeBackup(file, async () => replayed.machine.backup())
    } finally {
      await replayed.close()
    }

    this.index = replayed.point.index
    return `archive ${lineage} ${this.index}`
  }

  /** A member's attempt runs within the wait of another, so that the seed decides their order. */
  private async startOneOf(absent: readonly string[]): Promise<void> {
    const { stream } = this.site
    const startable = absent.filter((member) => !this.waiting.has(member))
    if (startable.length === 0 || chance(stream, 0.1)) throw new Stopped()

    await this.attempt(pick(stream, startable))
  }
}

/** Deletes a lineage, if the command allows that for any. After a failure, it runs again with `--force`. */
export async function deleteUnusedLineage(site: Site, archive: SharedArchive): Promise<void> {
  const { contents } = archive.simulated
  const anHourLater = foundingTime(site) + 3_600_000

  for (const lineage of lineagesIn(contents)) {
    if ((await signOfUse(contents, lineage, anHourLater, {})) !== undefined) continue

    site.checks.count('lineages that were deleted')
    archive.learn({ isOneHistory: false, deletedLineage: lineage, restore: undefined })
    disturbStore(site, archive)

    const ignoreStoreError = (error: unknown): void => {
      if (!(error instanceof StoreError)) throw error
    }
    while (lineagesIn(contents).includes(lineage))
      await deleteLineage(archive.store, lineage, {}).catch(ignoreStoreError)
    return
  }
}

/** From now on the store takes no time, and fails a few of its calls. `onCall` is told of each. */
function disturbStore(site: Site, archive: SharedArchive, onCall?: () => void): void {
  const { stream, transition, timeline } = site
  let faultsLeft = choose(stream, storeFaultsMax + 1)

  const sleep = async (): Promise<void> => {
    onCall?.()

    const fails = faultsLeft > 0 && chance(stream, transition.shareOfSteps / 10)
    const condition = fails ? pick(stream, ['down', 'flaky'] as const) : 'working'
    archive.impair(condition)
    if (!fails) return

    faultsLeft--
    timeline.noteFault('*', `the archive's store is ${condition} for one call`)
  }

  archive.handTo({ world: { sleep, choose: (count) => choose(stream, count), timeOfDay: foundingTime(site) } })
}
