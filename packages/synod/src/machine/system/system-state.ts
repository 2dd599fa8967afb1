import { Malformed } from '../../core/index.ts'
import { Clients } from './clients.ts'
import { EventLog } from './event-log.ts'
import { Keys } from './keys.ts'
import type { SystemLimits } from './limits.ts'
import type { Paged } from './pages.ts'
import { TimedTable } from './timed-table.ts'
import { TimerTables } from './timer-tables.ts'

export interface SystemOptions {
  /** Whether the storage saves changed pages in its own files. Changes are then tracked for `takeUnsaved`. */
  readonly isSaved: boolean
  readonly isByzantine: boolean
  readonly limits: SystemLimits
  /** Seeds the hash that indexes timers and keys in memory. */
  readonly seed: number
}

/**
 * Under PBFT, clients that sign their calls have a table of their own, with this many times the records of the ordinary
 * one. A faulty member can fill it with signing keys that it makes up, and a larger table takes longer to fill.
 */
const signersPerClient = 10
/** `loadRecords` pauses after this many pages. */
const pagesPerStep = 256
/** A page's name, such as `timers:17`, consists of its _kind_, which says to which table it belongs, and its ID. */
const pageName = /^(keys|timers|events|clients|signers|used-keys|waiting-timers|failed-timers):(\d+)$/

export function isPageName(name: string): boolean {
  return pageName.test(name)
}

/**
 * The part of the replicated state that Synod keeps for the user's commands: idempotency keys, timers, events and the
 * calls of clients. These can be large, so they are not in the JSON head of a snapshot. They are stored in _pages_,
 * which are short texts with names such as `timers:17`.
 */
export class SystemState {
  readonly options: SystemOptions
  readonly keys: Keys
  readonly timers: TimerTables
  readonly events: EventLog
  readonly clients: Clients
  /** The records of the clients that sign their calls. */
  readonly signers: Clients
  /** The tables of keys and timers, by the kind of their pages. Each row of such a table has a name and a time. */
  private readonly tables: ReadonlyMap<string, TimedTable>
  /** Everything that has pages, each with its kind, in the order of a snapshot. */
  private readonly paged: readonly (readonly [string, Paged])[]

  constructor(options: SystemOptions) {
    const { isSaved, isByzantine, limits, seed } = options
    this.options = options
    this.keys = new Keys(() => new TimedTable(isSaved, seed), limits.keysLength, isByzantine)
    this.timers = new TimerTables(isSaved, seed, limits)
    this.events = new EventLog(isSaved, limits.eventsLength)
    this.clients = new Clients(isSaved, limits)
    // The signers' table needs no limit on its length here. `SignedBatches`, which fills the table, stops storing
    // outcomes when the table is too long.
    this.signers = new Clients(isSaved, { clients: signersPerClient * limits.clients, clientsLength: Infinity })

    const { keys, timers, events, clients, signers } = this
    this.tables = new Map([
      // A key is stored with the time of its first use. At earlier cluster levels, it was stored with its expiry.
      ['keys', keys.byExpiry],
      ['used-keys', keys.byUse],
      ['timers', timers.pending],
      ['waiting-timers', timers.waiting],
      ['failed-timers', timers.failed],
    ])
    const tablePages = [...this.tables].map(([kind, table]) => [kind, table.pages] as const)
    this.paged = [...tablePages, ['events', events.pages], ['clients', clients], ['signers', signers]]
  }

  /**
   * A checksum of this state, which members compare. It is 0 while nothing is stored, so that a member then still
   * agrees with one whose release has no such state.
   */
  get sum(): number {
    return this.keys.sum ^ this.timers.sum ^ this.events.sum ^ this.clients.sum ^ this.signers.sum
  }

  /**
   * Returns an iterator that yields each page as its name, a line break and its text, or undefined if there are no
   * pages. The pages are collected at once, so commands may continue while the iterator is read.
   */
  snapshot(isBackup = false): Iterator<string> | undefined {
    // A backup has the clients' tables as if all clients had been evicted. The last results of a client that has left
    // could otherwise keep deleted data readable in every later backup.
    const currentPagesOf = (part: Paged): ReturnType<Paged['all']> =>
      isBackup && part instanceof Clients ? part.allEvicted() : part.all()
    const parts = this.paged.map(([kind, part]) => ({ kind, ...currentPagesOf(part) }))

    function* pages(): Generator<string> {
      for (const { kind, ids, texts } of parts)
        for (const [at, id] of ids.entries()) yield `${kind}:${id}\n${texts[at]}`
    }

    return parts.some(({ ids }) => ids.length > 0) ? pages() : undefined
  }

  /**
   * Adds the pages that have changed since the last call to `changes`, by name. A deleted page has the text undefined.
   */
  takeUnsaved(changes: Map<string, string | undefined>): void {
    for (const [kind, part] of this.paged)
      for (const [id, text] of part.takeUnsaved()) changes.set(`${kind}:${id}`, text)
  }

  /** Adds the next page of a snapshot. Throws `Malformed`. */
  load(name: string, text: string): void {
    const [, kind = '', id = ''] = pageName.exec(name) ?? []
    const table = this.tables.get(kind)
    try {
      if (table !== undefined) table.load(id, text)
      else if (kind === 'events' || kind === 'clients' || kind === 'signers') this[kind].load(id, text)
      else throw new Malformed('this release does not know its kind')
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      throw new Malformed(`cannot read the page ${name.slice(0, 40)}: ${error.message}`)
    }
  }

  /**
   * Loads the pages that a storage has saved. `saved` has them by name, in any order, among other texts. This yields
   * now and then, so that the caller can spread the work over time. Throws `Malformed`.
   */
  *loadRecords(saved: ReadonlyMap<string, string>): Generator<void> {
    const pages = [...saved].filter(([name]) => isPageName(name))

    // Each kind's pages must be loaded in ascending order. Comparing lengths first puts `keys:9` before `keys:10`.
    pages.sort(([a], [b]) => a.length - b.length || (a < b ? -1 : 1))

    for (const [at, [name, text]] of pages.entries()) {
      if (at % pagesPerStep === 0) yield
      this.load(name, text)
    }
  }
}
