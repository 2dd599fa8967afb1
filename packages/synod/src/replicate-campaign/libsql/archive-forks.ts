/**
 * Gives an archive a second history, and checks that a recovery still finds the cluster's own. The simulation has only
 * one cluster, so the other one's objects are made up.
 *
 * @module
 */
import { choose, messageOf, present, type Index, type RandomState } from '../../core/index.ts'
import { keyOf, newLineageName, parseKey, type Position } from '../../replicate/archive/layout.ts'
import { encodeSegment } from '../../replicate/archive/objects.ts'
import { putParent } from '../../replicate/archive/parents.ts'
import { signOfUse } from '../../replicate/archive/restore/delete-lineage.ts'
import { aliveIn, chooseLineage, readFamily } from '../../replicate/archive/restore/family.ts'
import type { MemoryStore } from '../../replicate/archive/stores/memory-store.ts'
import { lineagesIn, surveyOf } from '../archive/contents.ts'
import type { SimulatedStore, StoreChange } from '../archive/simulated-store.ts'
import type { LibsqlChecks } from './history.ts'
import type { FinalState } from './ledger.ts'

/** Restores the newest state of a lineage. */
type RestoreEnd = (store: MemoryStore, lineage: string) => Promise<FinalState>

const otherLink = '0'.repeat(16)

/** A copy of the cluster that uploads one segment, with nothing but bookkeeping, into the cluster's lineage. */
export class SecondWriter {
  private readonly store: SimulatedStore
  private readonly stream: RandomState
  private readonly lineage: string
  /** Where the copy has parted from the cluster. */
  private readonly start: Position
  /** Whether its upload lands together with the cluster's next one, so that neither has seen the other. */
  private readonly crosses: boolean
  private key: string | undefined

  /** The archive must be at rest. From now on, this object decides what happens around the store's changes. */
  constructor(store: SimulatedStore, stream: RandomState) {
    const { lineage, end } = surveyOf(store.contents)
    this.store = store
    this.stream = stream
    this.lineage = lineage
    this.start = present(end, 'the archive has caught up')
    this.crosses = choose(stream, 2) === 0

    store.aroundChange = (change, apply) => {
      apply()
      this.crossIfDue(change)
    }
    if (!this.crosses) this.uploadThrough(this.start.index + 1 + choose(stream, 20))
  }

  private crossIfDue({ type, key }: StoreChange): void {
    const name = parseKey(this.lineage, key)
    if (this.key !== undefined || type !== 'put' || name?.type !== 'segment') return

    this.uploadThrough(name.index - choose(this.stream, name.index - this.start.index))
  }

  private uploadThrough(index: Index): void {
    const { lineage, start } = this
    const name = {
      type: 'segment',
      after: start.index,
      index,
      time: start.time,
      link: otherLink,
      needsCode: false,
    } as const

    this.key = keyOf(lineage, name)
    this.store.contents.objects.set(this.key, encodeSegment(this.key, { after: start, entries: [] }))
  }

  /** `final` is the cluster's state after it has made further uploads. */
  async check(checks: LibsqlChecks, final: FinalState, restoreEnd: RestoreEnd): Promise<void> {
    const { contents } = this.store
    const outcomeOf = async (lineage: string): Promise<string> =>
      restoreEnd(contents, lineage).then(({ ledger }) => `${ledger.length} entries`, messageOf)

    const newest = present(lineagesIn(contents).at(-1), 'the archive has a lineage')
    const outcome = await outcomeOf(newest)
    const expected = `${final.ledger.length} entries`
    checks.demand(
      'a second writer costs no write',
      outcome === expected,
      () => `expected ${expected}, but got: ${outcome}`,
    )

    if (!this.crosses) {
      const alive = aliveIn(await readFamily(contents, {})).map(({ name }) => name)
      const details = (): string => `only ${newest} has all writes, but [${alive.join()}] are alive`
      checks.demand('a recovery finds the lineage with all writes', alive.join() === newest, details)
    } else if (contents.objects.has(this.key ?? '')) {
      // Otherwise retention has deleted the fork.
      const forked = await outcomeOf(this.lineage)
      checks.demand(
        'a second writer costs no write',
        forked.includes('two clusters'),
        () => `the fork gives: ${forked}`,
      )
      checks.count('lineages with a fork')
    }
  }
}

/** Adds a lineage that was restored from the only one at `index`, which has had further writes since. */
export async function checkRehearsal(checks: LibsqlChecks, store: MemoryStore, index: Index): Promise<void> {
  const { lineage: production, end } = surveyOf(store)
  const time = present(end, 'the archive has data').time + 1000
  const rehearsal = newLineageName(time, 'rehearsal')

  await putParent(store, { lineage: rehearsal, parent: production, index }, {})
  await store.put(keyOf(rehearsal, { type: 'snapshot', index: 1, time, link: otherLink }), new Uint8Array())

  const family = await readFamily(store, {})
  const decide = async (): Promise<string> => chooseLineage(store, family, undefined, 'the lineage').name
  const outcome = await decide().catch(messageOf)
  const isRefused = outcome.includes('several lineages')
  checks.demand(
    'a recovery finds the lineage with all writes',
    isRefused,
    () => `after a rehearsal, it takes ${outcome}`,
  )

  const isProtected = (await signOfUse(store, production, Infinity, {})) !== undefined
  checks.demand('a recovery finds the lineage with all writes', isProtected, () => `${production} may be deleted`)
}
